# Attempts to break the promises: real kernels, random faults, models, mutants and fuzzers. Also the rules of the tree.
foreach(folder kernels chaos layout new_code model mutants fuzz)
  add_subdirectory(${folder})
endforeach()
