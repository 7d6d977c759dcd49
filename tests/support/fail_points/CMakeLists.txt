# The code that triggers the ledger's fail points, and failing_aneld, which is aneld linked with that code.
add_library(fail_points STATIC fail_points.cpp)
target_link_libraries(fail_points PUBLIC ring_ledger)
add_executable(failing_aneld $<TARGET_OBJECTS:aneld> at_start.cpp)
target_link_libraries(failing_aneld PRIVATE $<TARGET_PROPERTY:aneld,LINK_LIBRARIES> fail_points)
anel_compile(cold fail_points failing_aneld)
