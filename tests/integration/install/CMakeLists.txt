# What `cmake --install` gives to others: a client outside of the tree is built against it, in both ways that it can be
# found, and speaks to a real ring; man pages and completions have all that --help has; pip installs the Python package.
anel_test(client TIER full COMPILES PACKAGES make libsqlite3-dev)
anel_test(manual TIER full PACKAGES man-db zsh)
anel_test(python TIER full PACKAGES python3-pip python3-setuptools)
anel_test(newest_toolchain TIER release COMPILES)
# A build for debugging has no checks of lengths: they need an optimising compiler.
if(NOT CMAKE_BUILD_TYPE STREQUAL Debug)
  anel_test(hardening)
endif()
