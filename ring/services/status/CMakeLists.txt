# Status, metrics, health checks and the status page of a running node, over HTTP.
set(page_source ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
set(page_folder ${CMAKE_CURRENT_SOURCE_DIR}/page)
add_custom_command(
  OUTPUT ${page_source}
  COMMAND ${CMAKE_COMMAND} -D FOLDER=${page_folder} -D OUT=${page_source} -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_page.cmake
  DEPENDS embed_page.cmake page/index.html page/page.js page/page.css page/search.html page/search.js
  VERBATIM)
add_library(ring_status STATIC
  http_access.cpp page_server.cpp metrics_json.cpp health_monitor.cpp metrics_text.cpp cluster_health.cpp output_tail.cpp
  last_round.cpp report_text.cpp ring_picture.cpp search_results.cpp search_view.cpp status_page.cpp ${page_source})
target_link_libraries(ring_status
  PUBLIC anel_common ring_daemon common_http ring_reading ring_retention nlohmann_json::nlohmann_json
  PRIVATE ring_ledger fmt::fmt prometheus-cpp::core Threads::Threads)
