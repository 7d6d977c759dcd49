# Tests of client keys.
anel_test(admission SANITIZED)
anel_test(keys SANITIZED)
anel_test(senders)
anel_test(local_users TIER full SANITIZED)
anel_test(other_machine TIER full PACKAGES iproute2 iptables)
