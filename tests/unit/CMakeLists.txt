# The unit tests. Each subfolder tests one part of the product, and `unit.FOLDER` runs it. Most build one executable, but
# the features that work on a data folder share the fixtures of the ledger, so their tests are compiled into unit_ledger.
# In a unity build, g++ treats source files as headers, and would warn about fixtures in anonymous namespaces.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
add_library(unit_main OBJECT main.cpp)
target_link_libraries(unit_main PUBLIC Boost::unit_test_framework)
set(unit ${CMAKE_CURRENT_SOURCE_DIR})
set(in_memory ${unit}/in_memory.sh)

# Registers each test file of a program under its own path, for `./dev test FILE`. These tests belong to no tier.
function(register_files program)
  get_target_property(sources ${program} SOURCES)
  get_target_property(base ${program} SOURCE_DIR)
  list(FILTER sources INCLUDE REGEX "_test\\.cpp$")
  if(NOT program MATCHES "ledger|replication|signing")
    unset(in_memory)
  endif()
  foreach(file ${sources})
    cmake_path(ABSOLUTE_PATH file BASE_DIRECTORY ${base} NORMALIZE)
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    anel_test(${file} TIER file COMMAND ${in_memory} $<TARGET_FILE:${program}> -- ${file})
  endforeach()
endfunction()

foreach(folder common core client follow ledger replication transport monitoring feed signing)
  add_subdirectory(${folder})
  target_link_libraries(unit_${folder} PRIVATE unit_main)
  anel_compile(test unit_${folder})
  register_files(unit_${folder})
endforeach()
