# Tests with real nodes and commands on loopback, in a folder for the ring and one for each feature. The first line of each
# file says what it tests.
foreach(folder ring client cli reading search feed retention keys repair monitoring backup erasure signing)
  add_subdirectory(${folder})
endforeach()
