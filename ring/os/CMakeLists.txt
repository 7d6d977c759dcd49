# Operating system wrappers: durable files, locks, privileges, the clock, the log, cgroups and systemd.
add_library(ring_os STATIC
  arguments.cpp cgroup.cpp crc32c.cpp durable_file.cpp env.cpp file_lock.cpp files.cpp folder.cpp folder_errors.cpp folder_lock.cpp
  log.cpp log_writer.cpp mapped_page.cpp path_walk.cpp power_cut_risk.cpp privilege.cpp remove_tree.cpp systemd.cpp
  worker.cpp)
target_link_libraries(ring_os PUBLIC anel_common Threads::Threads)
