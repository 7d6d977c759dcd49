# The protocol as a pure state machine: no socket, file, clock, thread or randomness of its own.
add_library(ring_core STATIC
  clients/answers.cpp clients/clients.cpp clients/hellos.cpp clients/key_admission.cpp clients/keyed_requests.cpp
  clients/known_clients.cpp clients/pushes.cpp clients/request_queue.cpp idempotency_table.cpp recent_keys.cpp
  membership/calling.cpp membership/membership.cpp node.cpp output_format.cpp sessions.cpp
  token/results.cpp token/round_builder.cpp token/round_writer.cpp token/rounds.cpp token/strict_ring.cpp
  token/token_handler.cpp token/token_passing.cpp token/waking.cpp
  token/shortcuts/fast_ring.cpp token/shortcuts/gathering.cpp)
target_link_libraries(ring_core PUBLIC anel_common common_json PRIVATE common_system)  # the last only for SHA-256
# This is the file that people experiment with, so an edit of it must not recompile the whole library.
set_source_files_properties(token/strict_ring.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# The version and the commit are known to one small library, so that a new commit compiles nothing else. ANEL_COMMIT is for
# sources without their history. `git archive` writes the commit into the next line.
set(commit "$Format:%h$")
if(ANEL_COMMIT)
  set(commit ${ANEL_COMMIT})
elseif(EXISTS ${PROJECT_SOURCE_DIR}/.git)
  execute_process(COMMAND git describe --always --dirty --exclude=* WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(NOT commit MATCHES "^[0-9a-f]")
  set(commit unknown)
endif()
add_library(ring_version STATIC this_build.cpp version.cpp)
target_compile_definitions(ring_version PRIVATE ANEL_VERSION="${PROJECT_VERSION}" ANEL_COMMIT="${commit}")
target_link_libraries(ring_version PUBLIC anel_common)
