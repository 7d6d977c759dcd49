# Tests of rotation, retention and archives.
anel_test(unit SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> --run_test=!@backups -- tests/store/retention/)
# The ring goes on at each step of a backup.
anel_test(unit.backups SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> --run_test=@backups)
anel_test(nats TIER full NEEDS reader_driver)
anel_test(rotation_periods SANITIZED)
anel_test(settings SANITIZED)
anel_test(appended_text SANITIZED)
anel_test(archives TIER full SANITIZED)
anel_test(removed_files TIER full SANITIZED)
anel_test(retention TIER full SANITIZED)
anel_test(long_series TIER full)
