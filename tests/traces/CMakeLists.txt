# The trace language, which the simulator also uses, and the traces, each of which drives a single node.
add_library(trace_text STATIC term.cpp print.cpp print_values.cpp parse.cpp)
target_link_libraries(trace_text PUBLIC anel_common ring_core)

add_executable(trace_runner runner.cpp)
target_link_libraries(trace_runner PRIVATE trace_text ring_core)
anel_compile(cold trace_text trace_runner)

file(GLOB traces CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.trace)
foreach(trace ${traces})
  get_filename_component(name ${trace} NAME_WE)
  anel_test(${name} SANITIZED COMMAND trace_runner ${trace})
endforeach()
