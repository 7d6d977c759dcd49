# The Debian package, in a container; and what can be said of its files without one.
anel_test(files)
anel_test(debian TIER full LOCK docker PACKAGES containers package)
anel_test(systemd TIER release PACKAGES nspawn package image)
