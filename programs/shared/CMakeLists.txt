# What both programs need: command-line plumbing, a node's settings, and its status.
anel_module(programs_shared . USES store nlohmann_json::nlohmann_json Boost::headers ${PROGRAM_OPTIONS_LIBRARY})
