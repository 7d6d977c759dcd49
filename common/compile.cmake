# Compiler profiles for the programs. Most of the build time is spent on headers and the optimiser, so the common
# headers are precompiled, and only `hot` code gets -O2. `cold` code runs rarely, or spends its time in system calls and
# libraries.

file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cpp CONTENT "")

# anel_profile(NAME FLAGS HEADER...): a set of compiler flags with its precompiled headers.
function(anel_profile name flags)
  set(common_headers <algorithm> <array> <atomic> <chrono> <condition_variable> <deque> <expected> <filesystem> <format>
      <functional> <future> <map> <memory> <mutex> <optional> <print> <random> <ranges> <set> <span>
      <string> <thread> <variant> <vector> ${PROJECT_SOURCE_DIR}/common/text/format_instance.hpp)
  add_library(profile_${name} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/empty.cpp)
  set_target_properties(profile_${name} PROPERTIES UNITY_BUILD OFF)
  target_link_libraries(profile_${name} PRIVATE anel_flags nlohmann_json::nlohmann_json)
  target_precompile_headers(profile_${name} PRIVATE ${common_headers} ${ARGN})
  # The sanitizer and debug presets already use little optimisation.
  if(NOT ANEL_SANITIZE AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    target_compile_options(profile_${name} PRIVATE ${flags})
    set_target_properties(profile_${name} PROPERTIES ANEL_OPTIMISATION "${flags}")
  endif()
endfunction()
anel_profile(hot "")
anel_profile(cold -O1 <nlohmann/json.hpp>)

# anel_compile(PROFILE TARGET...)
function(anel_compile profile)
  foreach(target ${ARGN})
    target_precompile_headers(${target} REUSE_FROM profile_${profile})
    target_compile_options(${target} PRIVATE $<TARGET_PROPERTY:profile_${profile},ANEL_OPTIMISATION>)
  endforeach()
endfunction()

# Sets RESULT to the sources at these paths, which are files or folders.
function(anel_sources result)
  set(found)
  foreach(path ${ARGN})
    get_filename_component(path ${path} ABSOLUTE)
    if(IS_DIRECTORY ${path})
      file(GLOB_RECURSE path CONFIGURE_DEPENDS ${path}/*.cpp)
    endif()
    list(APPEND found ${path})
  endforeach()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

# anel_module(NAME PATH... [EXCEPT PATH...] [HOT PATH...] [UNITS COUNT] USES LIBRARY...)
#
# A library of the sources at these paths. It is built only for a program that needs it.
#   HOT    the part that runs for each message; the rest is cold
#   UNITS  as how many files the cold part is compiled. Each costs several seconds, but one must fit into 1.4 GiB
function(anel_module name)
  cmake_parse_arguments(PARSE_ARGV 1 module "" UNITS "EXCEPT;HOT;USES")
  anel_sources(cold ${module_UNPARSED_ARGUMENTS})
  anel_sources(hot ${module_HOT})
  anel_sources(excepted ${module_EXCEPT})
  list(REMOVE_ITEM cold ${hot} ${excepted})
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${cold})
  target_link_libraries(${name} PUBLIC ${module_USES})
  anel_compile(cold ${name})
  if(module_UNITS)
    list(LENGTH cold count)
    math(EXPR size "(${count} + ${module_UNITS} - 1) / ${module_UNITS}")
    set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE ${size})
  endif()
  if(hot)
    add_library(${name}_hot OBJECT EXCLUDE_FROM_ALL ${hot})
    target_link_libraries(${name}_hot PRIVATE ${module_USES})
    anel_compile(hot ${name}_hot)
    target_link_libraries(${name} PRIVATE ${name}_hot)
  endif()
endfunction()
