# Status, metrics, health checks and the status page of a running node, and the commands status and doctor.
target_sources(ring_daemon PRIVATE ack_timer.cpp observer.cpp)
target_sources(ring_node PRIVATE
  http_access.cpp last_round.cpp metrics_json.cpp metrics_text.cpp output_tail.cpp page_server.cpp report_text.cpp
  ring_picture.cpp search_results.cpp search_view.cpp status_page.cpp)
target_sources(commands PRIVATE
  commands/doctor/clock.cpp commands/doctor/command.cpp commands/doctor/keys.cpp commands/doctor/network.cpp
  commands/doctor/running.cpp commands/doctor/volume.cpp commands/status/ask_nodes.cpp commands/status/reported_status.cpp
  commands/status/status_view.cpp)
target_sources(anel PRIVATE commands/status/status.cpp)

set(page_source ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
set(page_folder ${CMAKE_CURRENT_SOURCE_DIR}/page)
add_custom_command(
  OUTPUT ${page_source}
  COMMAND ${CMAKE_COMMAND} -D FOLDER=${page_folder} -D OUT=${page_source} -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_page.cmake
  DEPENDS embed_page.cmake page/index.html page/page.js page/diagram.js page/page.css page/search.html page/search.js
          page/token.js page/failover.js
  VERBATIM)
add_library(ring_page STATIC ${page_source})
target_link_libraries(ring_page PRIVATE anel_flags)
target_link_libraries(ring_node PRIVATE ring_page)
