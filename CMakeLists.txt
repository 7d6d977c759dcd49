cmake_minimum_required(VERSION 4.4)
# The defaults, so that `cmake -B build` gives the programs that people run.
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  set(CMAKE_CXX_FLAGS_RELEASE -O2 CACHE STRING "Flags of the C++ compiler for Release builds")
  # Most of the time that a file takes to compile goes into headers and templates that its neighbours have, too.
  option(CMAKE_UNITY_BUILD "Compile neighbouring files as one; off: file by file" ON)
endif()
project(anel VERSION 4.0.0 DESCRIPTION "A durable token ring on ZeroMQ" LANGUAGES C CXX)
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, Debug, RelWithDebInfo or MinSizeRel" FORCE)
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Anel needs GCC 16, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. See docs/start/install.md. "
                      "After an upgrade, delete ${CMAKE_BINARY_DIR}, which remembers the compiler.")
endif()

include(CMakeDependentOption)
option(ANEL_PROGRAMS "Build aneld and anel; off: only the C++ client library" ${PROJECT_IS_TOP_LEVEL})
cmake_dependent_option(ANEL_TESTS "Build the tests" ON ANEL_PROGRAMS OFF)
cmake_dependent_option(ANEL_PACKAGING "Build man pages, completions and what packages need" ON ANEL_PROGRAMS OFF)
set(ANEL_NATS AUTO CACHE STRING "Link NATS, for a ring on several machines: ON, OFF, or AUTO if libnats is installed")
option(ANEL_WERROR "Treat warnings as errors" OFF)
set(ANEL_COMMIT "" CACHE STRING "The commit that --version names; empty: git knows it")
set(ANEL_SANITIZE "" CACHE STRING "Sanitizers, comma separated: address,undefined or thread")

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # we have none, and scanned files cannot be compiled as one
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 50)

# A compiler takes up to 1.4 GiB, and Ninja would start more of them than there are processors. So only as many run at once
# as fit into the memory of the machine, with 1 GiB left for everything else.
if(PROJECT_IS_TOP_LEVEL)
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  math(EXPR compilers "(${memory_mib} - 1024) / 1434")
  if(compilers LESS 1)
    set(compilers 1)
  endif()
  set_property(GLOBAL PROPERTY JOB_POOLS compilers=${compilers})
  set(CMAKE_JOB_POOL_COMPILE compilers)
  # g++ would spend almost a tenth of its time on garbage collection. With this it does not begin below 800 MB.
  add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:--param=ggc-min-heapsize=400000>)
endif()

# Files that are compiled as one are included by their whole paths, which must not get into __FILE__.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

include(GNUInstallDirs)
find_package(PkgConfig REQUIRED)
pkg_check_modules(zmq REQUIRED IMPORTED_TARGET libzmq)
# zmq.h needs none of the flags of libzmq's own dependencies.
set_target_properties(PkgConfig::zmq PROPERTIES INTERFACE_INCLUDE_DIRECTORIES ${zmq_INCLUDEDIR} INTERFACE_COMPILE_OPTIONS "")
find_package(Threads REQUIRED)
# The C++ version of msgpack-c has headers only. We search for them directly, because the name of its CMake package
# changes between releases, and on Debian 12 the C library has a package of the same name.
find_path(MSGPACK_INCLUDE_DIR msgpack.hpp REQUIRED)
add_library(msgpack::cxx INTERFACE IMPORTED)
target_include_directories(msgpack::cxx INTERFACE ${MSGPACK_INCLUDE_DIR})
# We parse one value at a time, so the parser need not allocate a stack of open arrays in advance.
target_compile_definitions(msgpack::cxx INTERFACE MSGPACK_NO_BOOST MSGPACK_EMBED_STACK_SIZE=0)

# The flags of every target of ours, in one place.
add_library(anel_flags INTERFACE)
target_compile_options(anel_flags INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wold-style-cast
                                            -Wnon-virtual-dtor)
# g++ warns falsely that moving a std::variant or std::optional may read an inactive member. Which lines it warns about
# depends on its version and on what it inlines.
target_compile_options(anel_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# Code that a sanitizer has instrumented makes g++ warn falsely, and its manual advises against errors there.
if(ANEL_WERROR AND NOT ANEL_SANITIZE)
  target_compile_options(anel_flags INTERFACE -Werror)
endif()
# With these flags a buffer overrun only aborts the program. tests/programs/package/install/hardening_test.sh checks that the programs
# have them all.
if(NOT ANEL_SANITIZE)
  target_compile_options(anel_flags INTERFACE -fstack-protector-strong -fstack-clash-protection
                                              $<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2>)
  target_link_options(anel_flags INTERFACE -Wl,-z,relro,-z,now)
else()
  target_compile_options(anel_flags INTERFACE -fsanitize=${ANEL_SANITIZE} -fno-omit-frame-pointer
                                              -fno-sanitize-recover=all)
  target_link_options(anel_flags INTERFACE -fsanitize=${ANEL_SANITIZE})
  if(ANEL_SANITIZE STREQUAL thread)  # g++ warns of the fences in Boost.Asio, which this sanitizer does not understand
    target_compile_options(anel_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
  endif()
endif()
target_include_directories(anel_flags INTERFACE ${PROJECT_SOURCE_DIR})

# The client library needs none of these.
if(ANEL_PROGRAMS)
  find_package(nlohmann_json REQUIRED)
  find_package(Boost CONFIG REQUIRED COMPONENTS program_options)  # and Beast, which is header-only
  # Each shared library adds 5 % to the time that a short command takes. Debian has an archive of this one; conda-forge has not.
  find_library(PROGRAM_OPTIONS_LIBRARY NAMES libboost_program_options.a boost_program_options
               PATHS ${Boost_DIR}/../.. NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH REQUIRED)
  find_package(OpenSSL 3 REQUIRED)  # TLS, SHA-256 and Ed25519
  find_package(prometheus-cpp CONFIG REQUIRED COMPONENTS core)
  find_path(ISAL_INCLUDE_DIR isa-l/crc.h REQUIRED)  # CRC32C
  find_library(ISAL_LIBRARY isal REQUIRED)
  pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET GLOBAL libxxhash)
  pkg_check_modules(zstd REQUIRED IMPORTED_TARGET GLOBAL libzstd)
  find_package(ZLIB REQUIRED)
  include(CheckSymbolExists)
  block()
    set(CMAKE_REQUIRED_LIBRARIES PkgConfig::xxhash)
    check_symbol_exists(XXH3_64bits_dispatch xxh_x86dispatch.h XXH3_HAS_DISPATCH)
  endblock()
  target_compile_definitions(PkgConfig::xxhash INTERFACE $<$<BOOL:${XXH3_HAS_DISPATCH}>:ANEL_XXH3_DISPATCH>)
  find_path(NATS_INCLUDE_DIR nats/nats.h)
  find_library(NATS_LIBRARY nats)
  if(ANEL_NATS AND NATS_INCLUDE_DIR AND NATS_LIBRARY)
    set(with_nats ON)
  elseif(ANEL_NATS STREQUAL AUTO)
    message(STATUS "Skipping NATS, which replicates a ring across machines: libnats was not found")
  elseif(ANEL_NATS)
    message(FATAL_ERROR "ANEL_NATS=ON needs libnats (libnats-dev on Debian)")
  endif()
  include(common/compile.cmake)
  include(programs/runtime.cmake)
endif()

add_subdirectory(common)
add_subdirectory(client)
if(NOT ANEL_PROGRAMS)
  return()
endif()

# Ninja compiles in this order. The largest units come first, so that no processor waits for one at the end.
foreach(folder programs/anel store programs/aneld programs/shared ring)
  add_subdirectory(${folder})
endforeach()

add_custom_target(programs)
add_dependencies(programs aneld anel)

if(ANEL_PACKAGING)
  add_subdirectory(docs/manual)
endif()
if(ANEL_TESTS)
  enable_testing()
  add_subdirectory(tests EXCLUDE_FROM_ALL)
  add_custom_target(test_programs ALL)
  get_property(programs GLOBAL PROPERTY ANEL_TEST_PROGRAMS)
  add_dependencies(test_programs programs ${programs})
endif()

anel_install_programs(aneld anel)
if(ANEL_PACKAGING)
  add_subdirectory(programs/package)  # last: it packs what the others install
endif()
