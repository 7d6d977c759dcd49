# Tests of rotation, retention and archives.
anel_test(rotation_periods SANITIZED)
anel_test(settings SANITIZED)
anel_test(archives TIER full SANITIZED)
anel_test(removed_files TIER full SANITIZED)
anel_test(retention TIER full SANITIZED)
anel_test(long_series TIER full)
