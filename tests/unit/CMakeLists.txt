# One executable a folder, without sockets, files or sleeps of the ring; each folder is written beside what it tests.
# What they test is optimised as always. To do the same to the tests themselves takes longer than to run them.
add_compile_options($<$<NOT:$<CONFIG:Debug>>:-O1>)
# g++ takes a file that is compiled together with others for a header, where a fixture must not be local.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
foreach(part docs common core client ledger replicated transport status feed)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
    add_subdirectory(${part})
  endif()
endforeach()
