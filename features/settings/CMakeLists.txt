# A node's settings, which `anel doctor` needs too.
target_sources(ring_shared PRIVATE
  command_line.cpp ledger_settings.cpp memory.cpp own_address.cpp setting_table.cpp settings.cpp variables.cpp)
