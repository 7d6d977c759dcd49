# The commands, tables, pictures and links of the pages. The commands use the default ports, as people do.
anel_test(readme LOCK default_ports)
anel_test(explained TIER full LOCK default_ports)
foreach(name audit disk links operations pictures reading)
  anel_test(${name})
endforeach()
