# The unit tests. Each subfolder tests one part of the product, and most build one executable. The features that
# work on a data folder share the fixtures of the ledger, so their tests are part of unit_ledger.
# In a unity build, g++ treats source files as headers, and would warn about fixtures in anonymous namespaces.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
add_library(unit_main OBJECT main.cpp)
target_link_libraries(unit_main PUBLIC Boost::unit_test_framework)
set(in_memory ${CMAKE_CURRENT_SOURCE_DIR}/in_memory.sh)
foreach(folder common core client follow ledger replication transport monitoring feed signing)
  add_subdirectory(${folder})
  target_link_libraries(unit_${folder} PRIVATE unit_main)
  anel_compile(test unit_${folder})
endforeach()
