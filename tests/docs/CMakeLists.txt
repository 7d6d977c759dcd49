# The README's own commands, run. They use the default ports, as people do.
add_test(NAME docs_readme
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/readme_test.py ${CMAKE_SOURCE_DIR} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(docs_readme PROPERTIES LABELS docs TIMEOUT 400 RESOURCE_LOCK default_ports)

# docs/OPERATIONS.md has each exit code and alarm.
add_test(NAME docs_operations COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operations_test.py ${CMAKE_SOURCE_DIR})
set_tests_properties(docs_operations PROPERTIES LABELS docs TIMEOUT 120)

# The experiments of docs/EXPLAINED.md, and its pictures against today's traces.
add_test(NAME docs_explained
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/explained_test.py ${CMAKE_SOURCE_DIR} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(docs_explained PROPERTIES LABELS docs TIMEOUT 600 RESOURCE_LOCK default_ports)
add_test(NAME docs_pictures COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/pictures_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(docs_pictures PROPERTIES LABELS docs TIMEOUT 300)

# The tables and the dump of docs/DISK.md against a ledger that a node makes now.
add_test(NAME docs_disk
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/disk_test.py ${CMAKE_SOURCE_DIR} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(docs_disk PROPERTIES LABELS docs TIMEOUT 120)

# Links between the pages, and the sections that they name.
add_test(NAME docs_links COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/links_test.py ${CMAKE_SOURCE_DIR})
set_tests_properties(docs_links PROPERTIES LABELS docs TIMEOUT 60)
