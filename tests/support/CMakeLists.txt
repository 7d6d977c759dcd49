# What the unit tests of several folders link.
add_library(unit_main OBJECT unit_main.cpp)
target_link_libraries(unit_main PUBLIC Boost::unit_test_framework)
add_library(sync_hooks OBJECT sync_hooks.cpp)
target_link_libraries(sync_hooks PUBLIC anel_common ${CMAKE_DL_LIBS})
