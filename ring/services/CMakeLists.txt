# What can run beside the ring. Each is a library that aneld, anel or both use.
foreach(service http keys reading feed retention inspect signing replicated status)
  add_subdirectory(${service})
endforeach()
