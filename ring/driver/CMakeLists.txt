# Steps the core, and performs its ledger actions. Every kind of node runs this code, and so does the simulator.
add_library(ring_driver STATIC driver.cpp ledger_queue.cpp)
target_link_libraries(ring_driver PUBLIC ring_core common_system)
