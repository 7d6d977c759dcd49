# The programs aneld and anel. README.md has a map of these folders.
add_subdirectory(core)
add_subdirectory(ledger)
add_subdirectory(transport)
add_subdirectory(node)
add_subdirectory(features)

anel_compile(hot ring_core ring_transport ring_daemon ring_reading anel_streams)
anel_compile(cold ring_version ring_ledger ring_settings aneld anel anel_tools ring_backup
             ring_engines ring_feed ring_healing ring_inspect ring_keys ring_replicated ring_retention ring_signing ring_status)
