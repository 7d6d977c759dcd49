# `aneld`: the node's loop, the feed, monitoring and the page.
add_custom_command(
  OUTPUT page.cpp
  COMMAND ${CMAKE_COMMAND} -D FOLDER=${CMAKE_CURRENT_SOURCE_DIR}/page -D OUT=page.cpp -P ${CMAKE_CURRENT_SOURCE_DIR}/page/embed.cmake
  DEPENDS page/embed.cmake page/index.html page/page.js page/diagram.js page/page.css page/search.html page/search.js
          page/token.js page/failover.js
  VERBATIM)
add_library(aneld_page STATIC page.cpp)
target_link_libraries(aneld_page PRIVATE anel_flags)

anel_module(aneld_node . EXCEPT main.cpp nats no_nats.cpp
            HOT daemon.cpp disk_watch.cpp progress_watch.cpp monitoring/observer.cpp
            USES programs_shared ring_driver common_http aneld_page prometheus-cpp::core)

# Both define run_replicated_node(), and the program gets one of them.
anel_module(aneld_no_nats no_nats.cpp USES aneld_node)
if(with_nats)
  anel_module(aneld_nats nats USES aneld_node store_nats)
endif()

add_executable(aneld main.cpp)
target_link_libraries(aneld PRIVATE $<IF:$<BOOL:${with_nats}>,aneld_nats,aneld_no_nats> aneld_node)
anel_compile(cold aneld)
