# The commands, tables, pictures and links of the pages. The commands use the default ports, as people do.
anel_test(readme LOCK default_ports)
anel_test(explained TIER full LOCK default_ports)
foreach(name audit disk links operations pictures reading)
  anel_test(${name})
endforeach()
# Each runs by itself, because one that lacks its program is skipped. Cron needs two minutes, and journald all of systemd.
set(recipes ${python} ${CMAKE_CURRENT_SOURCE_DIR}/recipes_test.py --verbose)
anel_test(recipe_log_file TIER full COMMAND ${recipes} LogFile)
anel_test(recipe_logging TIER full COMMAND ${recipes} Logging)
anel_test(recipe_rsyslog TIER full COMMAND ${recipes} Rsyslog)
anel_test(recipe_journald TIER release COMMAND ${recipes} Journald)
anel_test(writers TIER release)
anel_test(recipe_cron TIER release COMMAND ${recipes} Cron)
