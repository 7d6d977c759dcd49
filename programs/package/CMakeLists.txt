# The Debian package `anel` contains the programs, man pages, completions, systemd units, configuration files, Python client
# and docs, and `libanel-dev` the C++ library. Build them with `./dev package`. The scripts for the other release artifacts are
# in dist/.
set(debian ${CMAKE_CURRENT_SOURCE_DIR}/debian)
set(documents ${CMAKE_INSTALL_DATADIR}/doc/anel)

# Installs something only into the Debian package, not with `cmake --install`.
function(install_for_debian)
  install(${ARGN} COMPONENT debian EXCLUDE_FROM_ALL)
endfunction()
# Like install_for_debian, for a source folder. Additional arguments are file patterns.
function(install_folder_for_debian folder destination)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/${folder} DESTINATION ${destination} COMPONENT debian EXCLUDE_FROM_ALL ${ARGN}
          PATTERN __pycache__ EXCLUDE)
endfunction()
install_for_debian(FILES ${debian}/aneld@.service ${debian}/anel-signer.service ${debian}/anel-backup.service
                   ${debian}/anel-backup.timer
                   ${debian}/anel-gateway.service ${debian}/anel-gateway.socket ${debian}/anel-forward@.service
                   ${debian}/anel-relay@.service ${debian}/anel-offsite.service DESTINATION lib/systemd/system)
install_for_debian(PROGRAMS ${debian}/anel-relay DESTINATION bin)
install_for_debian(PROGRAMS ${debian}/check-mount ${debian}/offsite DESTINATION libexec/anel)
install_for_debian(FILES ${debian}/aneld.env ${debian}/aneld-0.env ${debian}/aneld-1.env ${debian}/aneld-2.env
                   ${debian}/backup.env ${debian}/gateway.env DESTINATION /etc/anel)
install_for_debian(FILES ${PROJECT_SOURCE_DIR}/compose/observe/alarms.yml ${debian}/prometheus.yml ${debian}/output.env
                   DESTINATION ${CMAKE_INSTALL_DATADIR}/anel)
install_for_debian(FILES ${debian}/copyright DESTINATION ${documents})
install_folder_for_debian(client/python/anel lib/python3/dist-packages)
# Keep the source tree's layout for the docs and examples, so that their links work.
file(GLOB top_pages ${PROJECT_SOURCE_DIR}/*.md)
install_for_debian(FILES ${top_pages} ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${documents})
install_folder_for_debian(docs ${documents} FILES_MATCHING REGEX "[.](md|svg|png)$" PATTERN manual EXCLUDE)
install_folder_for_debian(compose ${documents} PATTERN tokens EXCLUDE)
install_folder_for_debian(client/example ${documents}/client)
install_folder_for_debian(client/node ${documents}/client PATTERN node_modules EXCLUDE)
add_custom_command(OUTPUT changelog.gz
                   COMMAND ${GZIP} -9nc ${PROJECT_SOURCE_DIR}/CHANGELOG.md > changelog.gz
                   DEPENDS ${PROJECT_SOURCE_DIR}/CHANGELOG.md VERBATIM)
add_custom_target(debian_documents DEPENDS changelog.gz)
add_dependencies(manuals debian_documents)
install_for_debian(FILES ${CMAKE_CURRENT_BINARY_DIR}/changelog.gz DESTINATION ${documents})
# Debian's zsh looks for completions in this folder.
install_for_debian(FILES ${PROJECT_BINARY_DIR}/docs/manual/completion/_anel
                   DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)

install(FILES ${debian}/copyright ${CMAKE_CURRENT_BINARY_DIR}/changelog.gz DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libanel-dev
        COMPONENT debian_development EXCLUDE_FROM_ALL)

# Each group of components becomes one package.
set(CPACK_GENERATOR DEB)
set(CPACK_COMPONENTS_ALL programs debian development debian_development)
set(CPACK_COMPONENT_PROGRAMS_GROUP main)
set(CPACK_COMPONENT_DEBIAN_GROUP main)
set(CPACK_COMPONENT_DEVELOPMENT_GROUP library)
set(CPACK_COMPONENT_DEBIAN_DEVELOPMENT_GROUP library)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE
                                                WORLD_READ WORLD_EXECUTE)
set(CPACK_PACKAGE_NAME anel)
# If you publish the package, set your own name and address.
set(ANEL_MAINTAINER "${PROJECT_NAME} maintainers <maintainers@${PROJECT_NAME}.invalid>" CACHE STRING
    "The maintainer that packages name: Name <address>")
set(CPACK_PACKAGE_CONTACT "${ANEL_MAINTAINER}")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_MAIN_PACKAGE_NAME anel)
file(READ ${debian}/description description)
string(REGEX REPLACE "\n$" "" CPACK_DEBIAN_MAIN_DESCRIPTION "${description}")
set(CPACK_DEBIAN_MAIN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_MAIN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_MAIN_PACKAGE_DEPENDS "adduser, python3")
set(CPACK_DEBIAN_MAIN_PACKAGE_RECOMMENDS "python3-zmq, python3-msgpack")  # only the Python client and the relay need them
set(CPACK_DEBIAN_MAIN_PACKAGE_SUGGESTS "python3-psycopg, restic")
set(CPACK_DEBIAN_MAIN_PACKAGE_CONTROL_EXTRA ${debian}/conffiles ${debian}/postinst ${debian}/prerm ${debian}/postrm)

set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libanel-dev)
set(CPACK_DEBIAN_LIBRARY_DESCRIPTION "This package has the C++ client: the static library, its headers, and the
files for CMake and pkg-config.")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS "libzmq3-dev, pkgconf")
include(CPack)
