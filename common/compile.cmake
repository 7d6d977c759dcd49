# Compiler profiles for the programs. Most of the build time is spent on headers and the optimiser, so the common
# headers are precompiled, and only `hot` code gets -O2. `cold` code runs rarely, or spends its time in system calls and
# libraries.

file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cpp CONTENT "")

# anel_profile(NAME FLAGS HEADER...): a set of compiler flags with its precompiled headers.
function(anel_profile name flags)
  set(common_headers <algorithm> <array> <atomic> <chrono> <condition_variable> <deque> <expected> <filesystem> <format>
      <functional> <future> <map> <memory> <mutex> <optional> <print> <random> <ranges> <set> <span>
      <string> <thread> <variant> <vector>)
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
