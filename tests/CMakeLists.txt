# Every folder registers its own tests, with one of the labels
# unit, trace, simulation, process, interop, install, package, chaos, compose, model, mutants, docs, bench, page, engine, systems, fuzz.

# Most of the time that a test file takes to compile goes into headers and templates that its neighbours have, too. So
# neighbours are compiled as one, and a unit test keeps its helpers inside its suite, which is a namespace.
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 15)

foreach(part fail_points unit traces simulation process interop install package chaos compose model mutants docs bench page engine systems fuzz)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
    add_subdirectory(${part})
  endif()
endforeach()
