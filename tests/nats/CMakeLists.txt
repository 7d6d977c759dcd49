# What tests need to run rings on real NATS servers, also on machines whose clocks, disks and network fail.
add_library(stepped_clock MODULE EXCLUDE_FROM_ALL stepped_clock.c)
set_target_properties(stepped_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "" UNITY_BUILD OFF)

# The network between the machines of machines.py.
add_executable(virtual_network EXCLUDE_FROM_ALL virtual_network.cpp)
target_link_libraries(virtual_network PRIVATE anel_flags)
