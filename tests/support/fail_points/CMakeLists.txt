# What makes the fail points of the ledger do something, and a node that has it: the same objects as aneld, and this.
add_library(fail_points STATIC fail_points.cpp)
target_link_libraries(fail_points PUBLIC ring_ledger PRIVATE fmt::fmt)
add_executable(failing_aneld $<TARGET_OBJECTS:aneld> at_start.cpp)
target_link_libraries(failing_aneld PRIVATE $<TARGET_PROPERTY:aneld,LINK_LIBRARIES> fail_points)
anel_compile(cold fail_points failing_aneld)
