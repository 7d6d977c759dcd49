# The Debian package, in a container.
anel_test(debian TIER full LOCK docker)
