# Tests of client keys.
anel_test(admission SANITIZED)
anel_test(keys SANITIZED)
