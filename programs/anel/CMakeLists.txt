# The programs anel and anel-extras, and the demo.
target_sources(commands PRIVATE command_line.cpp)

add_executable(anel main.cpp completion.cpp help.cpp demo/children.cpp demo/demo.cpp demo/local_ring.cpp demo/up.cpp)
target_link_libraries(anel PRIVATE commands extra_streams ring_extras common_http prometheus-cpp::core)
