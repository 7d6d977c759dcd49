# One executable a folder, without sockets, files or sleeps of the ring; each folder is written beside what it tests.
# g++ takes a file that is compiled together with others for a header, where a fixture must not be local.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
add_library(unit_main OBJECT main.cpp)
target_link_libraries(unit_main PUBLIC Boost::unit_test_framework)
set(in_memory ${CMAKE_CURRENT_SOURCE_DIR}/in_memory.sh)
foreach(folder common core client follow ledger replicated transport status feed signing)
  add_subdirectory(${folder})
  target_link_libraries(unit_${folder} PRIVATE unit_main)
  anel_compile(test unit_${folder})
endforeach()
