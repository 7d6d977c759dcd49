# What CHANGELOG.md promises to keep: this build meets data of earlier releases, and data and nodes of a later one.
if(ANEL_SANITIZE)
  return()
endif()
anel_test(releases TIER full NEEDS program_of_1.0 program_of_1.1 ring_messages)
anel_test(newer)
set(rolling ${python} ${CMAKE_CURRENT_SOURCE_DIR}/rolling_test.py --verbose --failfast)
anel_test(rolling TIER full NEEDS later_aneld COMMAND ${rolling} OneMachine)
anel_test(rolling_machines TIER full NEEDS later_aneld COMMAND ${rolling} SeveralMachines)

# These need real earlier releases.
set(with_release sh -ec "old=$(${CMAKE_CURRENT_SOURCE_DIR}/build_release.sh $0) && ANEL_PREVIOUS=$old/bin exec ${python} \"$@\"")
anel_test(previous TIER release COMPILES PACKAGES earlier-releases
          COMMAND ${with_release} 1.2 ${CMAKE_CURRENT_SOURCE_DIR}/previous_test.py --verbose)
# It restores an update of a backup that was killed at any step.
anel_test(restore_by_1_0 TIER release COMPILES PACKAGES earlier-releases strace
          COMMAND ${with_release} 1.0 ${PROJECT_SOURCE_DIR}/tests/process/backup_test.py --verbose Killed)

# A node as a later release might be: the objects of aneld, in which later_release.cpp replaces a few functions. It calls
# today's, which are compiled once more under other names. Of two definitions the linker takes the first.
set(root ${PROJECT_SOURCE_DIR}/)
add_library(todays_functions OBJECT ${root}common/client_protocol.cpp ${root}common/feed_protocol.cpp
                                    ${root}ring/core/version.cpp ${root}ring/transport/wire/codec.cpp)
foreach(name encode encode_control decode_control encode_link decode_link protocol_mismatches)
  target_compile_definitions(todays_functions PRIVATE ${name}=todays_${name})
endforeach()
target_link_libraries(todays_functions PRIVATE anel_common msgpack::cxx)
add_executable(later_aneld $<TARGET_OBJECTS:aneld> later_release.cpp)
target_link_libraries(later_aneld PRIVATE todays_functions $<TARGET_PROPERTY:aneld,LINK_LIBRARIES>)
target_link_options(later_aneld PRIVATE -Wl,--allow-multiple-definition)

# The program that was written for the C++ library of each release still compiles, links and runs.
foreach(release 1.0 1.1)
  add_executable(program_of_${release} ${release}/program.cpp)
  target_link_libraries(program_of_${release} PRIVATE anel::client)
endforeach()

add_executable(ring_messages ring_messages.cpp ../../unit/transport/random_messages.cpp)
target_link_libraries(ring_messages PRIVATE ring_transport msgpack::cxx)
anel_compile(cold ring_messages)
