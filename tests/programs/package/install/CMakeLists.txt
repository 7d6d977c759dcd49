# Tests of the installed files: an external client builds against the library with both CMake and pkg-config, the man pages
# and completions match --help, and pip installs the Python package. Each client library also installs from a git URL.
anel_test(client TIER full COMPILES PACKAGES make libsqlite3-dev)
anel_test(manual TIER full PACKAGES man-db zsh)
anel_test(python TIER full PACKAGES python3-pip python3-setuptools)
anel_test(git_url TIER full COMPILES PACKAGES git node python3-pip python3-setuptools python3-wheel)
anel_test(newest_toolchain TIER release COMPILES PACKAGES man-db zsh)
# A build for debugging has no checks of lengths: they need an optimising compiler.
if(NOT CMAKE_BUILD_TYPE STREQUAL Debug)
  anel_test(hardening)
endif()
