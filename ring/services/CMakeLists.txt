# Services that run alongside the ring. Each is a library used by aneld, anel or both.
foreach(service keys reading feed retention inspect replicated status)
  add_subdirectory(${service})
endforeach()
