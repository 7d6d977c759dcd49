# The man pages and shell completions.
# They are generated from the output of the built programs, so they always match their version.
find_program(GZIP gzip REQUIRED)
set(pages)
foreach(page anel.1 aneld.8)
  get_filename_component(program ${page} NAME_WE)
  set(prose ${CMAKE_CURRENT_SOURCE_DIR}/${page}.prose)
  add_custom_command(
    OUTPUT ${page} ${page}.gz
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/manual.sh $<TARGET_FILE:${program}> ${prose} > ${page}
    COMMAND ${GZIP} -9nkf ${page}
    DEPENDS ${program} ${prose} manual.sh manual.awk
    VERBATIM)
  list(APPEND pages ${CMAKE_CURRENT_BINARY_DIR}/${page}.gz)
  string(REGEX MATCH "[0-9]" section ${page})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${page}.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT programs)
endforeach()
add_custom_command(
  OUTPUT completion/anel completion/_anel
  COMMAND ${CMAKE_COMMAND} -E make_directory completion
  COMMAND anel completion bash > completion/anel
  COMMAND anel completion zsh > completion/_anel
  DEPENDS anel
  VERBATIM)
add_custom_target(manuals ALL DEPENDS ${pages} completion/anel completion/_anel)

install(FILES ${CMAKE_CURRENT_BINARY_DIR}/completion/anel
        DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT programs)
# Debian's zsh looks in vendor-completions; a zsh built from source looks in site-functions.
if(CMAKE_INSTALL_PREFIX STREQUAL "/usr")
  set(zsh_folder ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
else()
  set(zsh_folder ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
endif()
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/completion/_anel DESTINATION ${zsh_folder} COMPONENT zsh)  # the Debian package has its own
