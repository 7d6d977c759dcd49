# The conditional append of client/example/account.py.
anel_test(account)

# The clients of client/example/README.md. A language that is not installed is skipped, and the test says what is missing.
set(example ${python} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py)
anel_test(example_Go TIER full PACKAGES languages golang-go COMMAND ${example} Go -v Consumer)
foreach(language Perl PHP Ruby Python)
  anel_test(example_${language} TIER full PACKAGES languages COMMAND ${example} ${language} -v Sender)
endforeach()
foreach(language Java Rust)
  anel_test(example_${language} TIER full COMPILES PACKAGES languages COMMAND ${example} ${language} -v Sender)
endforeach()
