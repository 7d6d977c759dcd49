# Tests of `anel mirror`.
anel_test(mirror SANITIZED)
