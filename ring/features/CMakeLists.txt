# Each feature adds its sources to the targets of ring/CMakeLists.txt.
foreach(feature reading search feed retention keys repair monitoring backup signing replication)
  add_subdirectory(${feature})
endforeach()
