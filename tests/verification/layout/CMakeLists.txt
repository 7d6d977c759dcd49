# Rules of the repository that a program can check.
anel_test(arrows COMPILES)
anel_test(build TIER full COMPILES)
anel_test(runner)
anel_test(style)
anel_test(tidy TIER full COMPILES)
