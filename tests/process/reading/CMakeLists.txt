# Tests of reading, forwarding, exporting and mirroring messages.
anel_test(export SANITIZED)
anel_test(forward SANITIZED)
anel_test(gaps SANITIZED)
anel_test(mirror SANITIZED)
anel_test(named_readers SANITIZED NEEDS reader_driver)
anel_test(read SANITIZED)
anel_test(reader_locks TIER full SANITIZED)
anel_test(slow_reading TIER full SANITIZED)
