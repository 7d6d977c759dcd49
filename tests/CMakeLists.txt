# These folders follow those of the sources, and each registers its own tests.
# tests/run.py runs them, and docs/internals/testing.md says what belongs in which tier.

set(ANEL_TIER quick CACHE STRING "The last tier that the default target builds and that ctest runs: quick, full or release")
set(tiers quick full release)
list(FIND tiers "${ANEL_TIER}" last_tier)
if(last_tier LESS 0)
  message(FATAL_ERROR "invalid ANEL_TIER '${ANEL_TIER}': must be quick, full or release")
endif()
math(EXPR count "${last_tier} + 1")
list(SUBLIST tiers 0 ${count} default_tiers)

# The programs build without these. The simulator needs Boost.Context.
find_package(Boost CONFIG QUIET COMPONENTS unit_test_framework context)
if(NOT TARGET Boost::unit_test_framework OR NOT TARGET Boost::context)
  set(text "The tests need Boost.Test and Boost.Context. Install them, and run CMake again.")
  message(STATUS ${text})
  add_test(NAME dependencies COMMAND sh -c "echo '${text}' && false")
  return()
endif()

# The first Python that has the modules. Debian's own may be hidden by another one on the PATH.
function(has_modules result program)
  execute_process(COMMAND ${program} -c "import gevent, msgpack, yaml, zmq" RESULT_VARIABLE failed OUTPUT_QUIET ERROR_QUIET)
  if(failed)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()
find_program(ANEL_PYTHON python3 VALIDATOR has_modules DOC "The Python that runs the tests")
set(python ${ANEL_PYTHON})
if(NOT ANEL_PYTHON)
  message(STATUS "The tests in Python need python3 with the modules gevent, msgpack, yaml and zmq.")
  set(python python3)
endif()

# anel_test(NAME [TIER full|release] [SANITIZED] [ASAN] [TSAN] [COMPILES] [LONG] [LOCK RESOURCE] [NEEDS TARGET...]
#           [PACKAGES NAME...] [COMMAND WORD...])
#
# Registers FOLDER.NAME, such as store.erase.interruptions, with its tier as a label. Without a COMMAND it runs
# NAME_test.py or NAME_test.sh of the folder.
#   TIER       `quick` if none is named; `file`: it is in no tier, and NAME is its whole name, the path of its file
#   SANITIZED  `release` also runs it with the address sanitizer and with the thread sanitizer
#   ASAN, TSAN `full` already runs it with that sanitizer
#   COMPILES   it runs a compiler, so no other test runs beside it
#   LONG       it starts first, so that the run does not end with one test alone
#   LOCK       no other test with this lock runs beside it
#   NEEDS      what a script runs besides the product
#   PACKAGES   what `./dev test` installs for it besides the set `test`: sets of `dev`, or Debian packages
function(anel_test name)
  cmake_parse_arguments(PARSE_ARGV 1 test "SANITIZED;ASAN;TSAN;COMPILES;LONG" "TIER;LOCK" "NEEDS;PACKAGES;COMMAND")
  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR}/tests ${CMAKE_CURRENT_SOURCE_DIR})
  string(REPLACE / . folder ${folder})
  if(ANEL_SANITIZE AND NOT test_SANITIZED)
    return()
  elseif((ANEL_SANITIZE MATCHES thread AND test_TSAN) OR (ANEL_SANITIZE MATCHES address AND test_ASAN))
    set(labels full)
  elseif(ANEL_SANITIZE)
    set(labels release)
  elseif(test_TIER)
    set(labels ${test_TIER})
  else()
    set(labels quick)
  endif()
  set(tier ${labels})

  set(script ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test)
  if(NOT test_COMMAND AND EXISTS ${script}.py)
    set(test_COMMAND ${python} ${script}.py --verbose --failfast)
  elseif(NOT test_COMMAND)
    set(test_COMMAND ${script}.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endif()

  # The runner installs and builds only what these labels name.
  list(GET test_COMMAND 0 program)
  if(TARGET ${program})
    list(APPEND test_NEEDS ${program})
  elseif(test_COMMAND MATCHES "<TARGET_FILE:([a-z_]+)>")
    list(APPEND test_NEEDS ${CMAKE_MATCH_1})
  else()
    list(APPEND test_NEEDS product)
    list(APPEND test_PACKAGES test)
  endif()
  if(tier IN_LIST default_tiers)
    set_property(GLOBAL APPEND PROPERTY ANEL_TEST_PROGRAMS ${test_NEEDS})
  else()
    set(only_on_request CONFIGURATIONS AllTiers)  # the runner passes `-C AllTiers` to ctest
  endif()
  list(TRANSFORM test_PACKAGES PREPEND packages=)
  list(TRANSFORM test_NEEDS PREPEND target=)
  list(APPEND labels ${test_NEEDS} ${test_PACKAGES})
  foreach(word ${test_COMMAND})  # `./dev test PATH` finds a script or a trace by this label
    string(REPLACE ${PROJECT_SOURCE_DIR}/tests/ runs=tests/ label "${word}")
    if(label MATCHES "^runs=.*(_test\\.(py|sh)|\\.trace)$")
      list(APPEND labels ${label})
    endif()
  endforeach()

  if(NOT tier STREQUAL "file")
    set(name ${folder}.${name})
  endif()
  add_test(NAME ${name} COMMAND ${test_COMMAND} ${only_on_request} WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
  set_tests_properties(${name} PROPERTIES
    LABELS "${labels}" SKIP_RETURN_CODE 77 RUN_SERIAL ${test_COMPILES} RESOURCE_LOCK "${test_LOCK}"
    ENVIRONMENT "ANEL_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};DEV_NO_INSTALL=1;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${python_path}")
  if(test_LONG)
    set_tests_properties(${name} PROPERTIES COST 100)
  endif()
endfunction()

set(in_memory ${CMAKE_CURRENT_SOURCE_DIR}/support/in_memory.sh)

# anel_unit_program(NAME PATH... [IN_MEMORY] USES LIBRARY...)
#
# A program of Boost.Test. A folder stands for the *_test.cpp files directly in it. Each of those is also registered under
# its own path, in no tier, for `./dev test FILE`. With IN_MEMORY, those run on a file system in memory.
function(anel_unit_program name)
  cmake_parse_arguments(PARSE_ARGV 1 unit IN_MEMORY "" USES)
  list(TRANSFORM unit_UNPARSED_ARGUMENTS APPEND /*_test.cpp REGEX "^([.]|[^.]*)$")
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${unit_UNPARSED_ARGUMENTS})
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE unit_main ${unit_USES})
  # In a unity build, g++ treats source files as headers, and would warn about fixtures in anonymous namespaces.
  target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  anel_compile(test ${name})
  if(NOT unit_IN_MEMORY)
    unset(in_memory)
  endif()
  list(FILTER sources INCLUDE REGEX "_test[.]cpp$")
  foreach(file ${sources})
    cmake_path(ABSOLUTE_PATH file NORMALIZE)
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    anel_test(${file} TIER file COMMAND ${in_memory} $<TARGET_FILE:${name}> -- ${file})
  endforeach()
endfunction()

# What any script may use: all that is installed, and the node with fail points.
add_custom_target(product)
add_dependencies(product programs failing_aneld)
if(ANEL_PACKAGING)
  add_dependencies(product anel_library manuals)
endif()

set(python_path ${PROJECT_SOURCE_DIR}:${PROJECT_SOURCE_DIR}/client/python)  # the packages `tests` and `anel`
# Tests are usually compiled with their neighbours, so a unit test keeps its helpers inside its suite, which is a namespace.
if(ANEL_GROUP_TESTS)  # for lint, which would otherwise parse Boost.Test once for each file
  set(CMAKE_UNITY_BUILD ON)
endif()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 20)  # more would need too much memory
# Optimising a test takes longer than running it. The code under test is optimised as always.
anel_profile(test -O0 <boost/test/unit_test.hpp> <boost/test/data/test_case.hpp> <fstream> <nlohmann/json.hpp>)
target_link_libraries(profile_test PRIVATE Boost::unit_test_framework)

# In a new build tests begin in this order, so folders with long tests come first.
file(GLOB_RECURSE folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
list(TRANSFORM folders REPLACE "/?CMakeLists.txt" "")
set(of_store ${folders})
list(FILTER of_store INCLUDE REGEX ^store)
list(PREPEND folders compose store/replication chaos docs ring/transport ${of_store})
list(REMOVE_DUPLICATES folders)
foreach(folder ${folders})
  add_subdirectory(${folder})
endforeach()
