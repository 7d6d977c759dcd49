# What users install and read: packages, client libraries, the status page, the documentation, and earlier releases.
foreach(folder package interop compatibility docs page install systems dist kubernetes)
  add_subdirectory(${folder})
endforeach()
