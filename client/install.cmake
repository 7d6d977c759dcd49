# What `cmake --install` installs for clients in C++: libanel.a, its headers under include/anel, and what
# find_package(anel) and pkg-config need. The rest of the tree is internal.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)
find_package(tl-expected REQUIRED)

# One archive: users need not know that the client protocol is a separate library here.
add_library(anel_library STATIC $<TARGET_OBJECTS:anel_client> $<TARGET_OBJECTS:common>)
# It may become part of somebody's shared library. None of its symbols is meant to be replaced at run time.
set_target_properties(anel_client common PROPERTIES POSITION_INDEPENDENT_CODE ON)
foreach(target anel_client common)
  target_compile_options(${target} PRIVATE -fno-semantic-interposition)
endforeach()
set_target_properties(anel_library PROPERTIES OUTPUT_NAME anel EXPORT_NAME client LINKER_LANGUAGE CXX)
target_compile_features(anel_library INTERFACE cxx_std_20)
target_link_libraries(anel_library INTERFACE PkgConfig::zmq fmt::fmt tl::expected Threads::Threads)

set(config_folder ${CMAKE_INSTALL_LIBDIR}/cmake/anel)
install(TARGETS anel_library EXPORT anel ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY include/ ../common/include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)
install(EXPORT anel NAMESPACE anel:: FILE anelTargets.cmake DESTINATION ${config_folder} COMPONENT development)
configure_package_config_file(anelConfig.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/anelConfig.cmake
                              INSTALL_DESTINATION ${config_folder})
# A later release of the same major version compiles the same programs (CHANGELOG.md).
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/anelConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/anelConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/anelConfigVersion.cmake
        DESTINATION ${config_folder} COMPONENT development)

# The prefix is relative to the file's location, so an installation can be moved.
file(RELATIVE_PATH up_to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(anel.pc.in ${CMAKE_CURRENT_BINARY_DIR}/anel.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/anel.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
