# The programs aneld and anel. README.md has a map of these folders.
find_package(PkgConfig REQUIRED)
find_package(Boost CONFIG REQUIRED)  # for Beast, which is header-only
find_package(OpenSSL 3 REQUIRED)  # TLS, SHA-256 and Ed25519
find_package(prometheus-cpp CONFIG REQUIRED COMPONENTS core)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET GLOBAL libxxhash)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET GLOBAL libzstd)
include(CheckSymbolExists)
block()
  set(CMAKE_REQUIRED_LIBRARIES PkgConfig::xxhash)
  check_symbol_exists(XXH3_64bits_dispatch xxh_x86dispatch.h XXH3_HAS_DISPATCH)
endblock()
target_compile_definitions(PkgConfig::xxhash INTERFACE $<$<BOOL:${XXH3_HAS_DISPATCH}>:ANEL_XXH3_DISPATCH>)
include(compile.cmake)
add_subdirectory(core)
add_subdirectory(os)
add_subdirectory(ledger)
add_subdirectory(transport)
add_subdirectory(node)
add_subdirectory(services)
add_subdirectory(tools)

anel_compile(hot ring_core ring_transport ring_daemon ring_reading anel_streams)
anel_compile(cold ring_version ring_os ring_ledger ring_settings aneld anel anel_tools ring_backup
             ring_engines ring_feed ring_healing ring_http ring_inspect ring_keys ring_replicated ring_retention ring_signing ring_status)
