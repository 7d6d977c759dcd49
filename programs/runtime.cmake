# anel_install_programs(TARGET...)
#
# CMake pads a run path that it may have to change later with empty entries, and those mean the current folder. So the programs
# are linked with a run path that CMake leaves alone.
function(anel_install_programs)
  set_target_properties(${ARGN} PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH_USE_LINK_PATH ON)
  set_property(TARGET ${ARGN} APPEND PROPERTY INSTALL_RPATH ${CMAKE_BUILD_RPATH})
  install(TARGETS ${ARGN} RUNTIME COMPONENT programs)
  if(NOT own_runtime)
    return()
  endif()
  # A compiler may have added its own folder, which is of no use on another machine.
  set(run_path ${CMAKE_INSTALL_RPATH} ${own_runtime})
  list(JOIN run_path : run_path)
  foreach(program ${ARGN})
    install(CODE "set(program [[${CMAKE_INSTALL_BINDIR}/${program}]])
                  cmake_path(ABSOLUTE_PATH program BASE_DIRECTORY \"\${CMAKE_INSTALL_PREFIX}\")
                  file(RPATH_SET FILE \"\$ENV{DESTDIR}\${program}\" NEW_RPATH [[${run_path}]])" COMPONENT programs)
  endforeach()
endfunction()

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
set(own_runtime $ORIGIN/../lib/anel)
list(APPEND CMAKE_BUILD_RPATH ${own_runtime})
install(FILES ${copy} DESTINATION ${CMAKE_INSTALL_BINDIR}/../lib/anel COMPONENT programs)
# The system's libgcc_s may also lack the floating-point conversions that std::format calls. This takes them from the compiler's
# archive, which has no unwinder, so all libraries in the process still share the system's.
string(APPEND CMAKE_CXX_STANDARD_LIBRARIES " -lgcc")
