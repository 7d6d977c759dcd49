# Rules of the repository that a program can check.
anel_test(arrows TIER full)
anel_test(build TIER full COMPILES)
anel_test(runner)
anel_test(changes TIER full)
anel_test(style TIER full)
anel_test(lint TIER full COMPILES COMMAND ${PROJECT_SOURCE_DIR}/dev lint --changed)
