# Automated checks of the repository's conventions.
anel_test(layering TIER full)
anel_test(build TIER full COMPILES)
anel_test(dev)
anel_test(promises)
anel_test(runner NEEDS unit_store)
anel_test(lint_scope TIER full PACKAGES git)
anel_test(style TIER full PACKAGES style)
anel_test(lint TIER full COMPILES PACKAGES lint COMMAND ${PROJECT_SOURCE_DIR}/dev lint)
