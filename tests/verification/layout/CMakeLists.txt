# Rules of the repository that a program can check.
anel_test(arrows COMPILES)
anel_test(build TIER full COMPILES)
