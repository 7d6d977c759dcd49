# `anel`: one file or folder for each command, and support/ for what several of them need.
set(with_all_commands main.cpp command_line.cpp completion.cpp help.cpp)
anel_module(anel_commands . EXCEPT ${with_all_commands} doctor/check_ledger.cpp doctor/no_nats.cpp UNITS 2
            HOT gateway/body.cpp read/context.cpp read/cursor_file.cpp read/field_counter.cpp read/printer.cpp
                read/saved_position.cpp read/searcher.cpp send/decompressor.cpp send/follow
                send/input_format.cpp send/line_reader.cpp send/one_source.cpp send/state.cpp send/unpacked_input.cpp
                support/retrying_source.cpp support/time_text.cpp
            USES programs_shared anel_client common_http prometheus-cpp::core ZLIB::ZLIB PkgConfig::zstd)

# Both define check_ledger(), and the program gets one of them.
anel_module(anel_no_nats doctor/no_nats.cpp USES programs_shared anel_client)
if(with_nats)
  anel_module(anel_nats doctor/check_ledger.cpp USES programs_shared anel_client store_nats)
endif()

add_executable(anel ${with_all_commands})
target_link_libraries(anel PRIVATE anel_commands $<IF:$<BOOL:${with_nats}>,anel_nats,anel_no_nats>)
anel_compile(cold anel)
