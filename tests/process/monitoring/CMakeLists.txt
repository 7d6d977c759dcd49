# Tests of the status page, the metrics and the doctor.
anel_test(doctor SANITIZED)
anel_test(http SANITIZED)
