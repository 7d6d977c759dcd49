# What docs/reference/compatibility.md promises: this build meets earlier data and guides, and later data and nodes.
if(ANEL_SANITIZE)
  return()
endif()
anel_test(releases TIER full)
anel_test(old_guides TIER release COMPILES PACKAGES git node)
anel_test(newer)
set(older ${python} ${CMAKE_CURRENT_SOURCE_DIR}/older_test.py --verbose)
anel_test(older COMMAND ${older} Folders)
anel_test(older_killed TIER full PACKAGES strace COMMAND ${in_memory} ${older} Killed)
anel_test(older_machines TIER full COMMAND ${older} Streams)
set(rolling ${python} ${CMAKE_CURRENT_SOURCE_DIR}/rolling_test.py --verbose --failfast)
anel_test(rolling TIER full NEEDS later_aneld COMMAND ${rolling} OneMachine)
anel_test(rolling_machines TIER full NEEDS later_aneld COMMAND ${rolling} SeveralMachines)

# A node as a later release might be: the objects of aneld, in which later_release.cpp replaces a few functions. It calls
# today's, which are compiled once more under other names. Of two definitions the linker takes the first.
set(root ${PROJECT_SOURCE_DIR}/)
add_library(todays_functions OBJECT ${root}common/protocol/client_protocol.cpp ${root}common/protocol/feed_protocol.cpp
                                    ${root}ring/core/version.cpp ${root}ring/transport/wire/codec.cpp)
foreach(name encode encode_control decode_control encode_link decode_link protocol_mismatches)
  target_compile_definitions(todays_functions PRIVATE ${name}=todays_${name})
endforeach()
target_link_libraries(todays_functions PRIVATE anel_common msgpack::cxx)
add_executable(later_aneld $<TARGET_OBJECTS:aneld> later_release.cpp)
target_link_libraries(later_aneld PRIVATE todays_functions $<TARGET_PROPERTY:aneld,LINK_LIBRARIES>)
target_link_options(later_aneld PRIVATE -Wl,--allow-multiple-definition)
