# If the compiler is not the system's own, the system's libstdc++ may be too old for our programs. They then bring the
# compiler's, in lib/anel beside their own folder. Linking it statically instead would put two copies into one process, because
# the system's C++ libraries would still load theirs.
# Ask for the name that the linker uses: under the versioned one, the compiler may find the system's first.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so OUTPUT_VARIABLE runtime
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${runtime} runtime)
if(CMAKE_CROSSCOMPILING OR runtime MATCHES "^(/usr)?/lib|[.]so$")  # the latter is a linker script for the system's
  return()
endif()

set(copy ${PROJECT_BINARY_DIR}/lib/anel/libstdc++.so.6)
if(${runtime} IS_NEWER_THAN ${copy})
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/lib/anel)
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copy} ${runtime} COMMAND_ERROR_IS_FATAL ANY)
endif()
list(APPEND CMAKE_BUILD_RPATH $ORIGIN/../lib/anel)
list(APPEND CMAKE_INSTALL_RPATH $ORIGIN/../lib/anel)
set(CMAKE_INSTALL_REMOVE_ENVIRONMENT_RPATH ON)  # a compiler may add its own folder
install(FILES ${copy} DESTINATION ${CMAKE_INSTALL_BINDIR}/../lib/anel COMPONENT programs)
