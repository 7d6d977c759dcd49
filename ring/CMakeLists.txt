# The ring as a library. README.md has a map of these folders.
foreach(folder core ledger transport driver example)
  add_subdirectory(${folder})
endforeach()

anel_compile(hot ring_core ring_transport ring_driver)
anel_compile(cold ring_version ring_ledger)
