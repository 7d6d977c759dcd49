# What `cmake --install` installs for clients in C++: libanel.a, its headers under include/anel, and what
# find_package(anel) and pkg-config need. The rest of the tree is internal.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(config_folder ${CMAKE_INSTALL_LIBDIR}/cmake/anel)
install(TARGETS anel_library EXPORT anel ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY include/ ../common/include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)
install(EXPORT anel NAMESPACE anel:: FILE anelTargets.cmake DESTINATION ${config_folder} COMPONENT development)
configure_package_config_file(anelConfig.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/anelConfig.cmake
                              INSTALL_DESTINATION ${config_folder})
# A project that follows the guide of 3.0 asks for that version (docs/reference/compatibility.md).
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/anelConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/anelConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/anelConfigVersion.cmake
        DESTINATION ${config_folder} COMPONENT development)

# The prefix is relative to the file's location, so an installation can be moved.
file(RELATIVE_PATH up_to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(anel.pc.in ${CMAKE_CURRENT_BINARY_DIR}/anel.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/anel.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
