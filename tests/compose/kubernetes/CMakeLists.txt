# The manifests in compose/kubernetes: what they say, and what they do on a real cluster.
anel_test(manifests TIER full)
set(guide ${python} ${CMAKE_CURRENT_SOURCE_DIR}/guide_test.py --verbose)
anel_test(single TIER release LOCK dist PACKAGES cluster package dist COMMAND ${guide} Single)
anel_test(replicated TIER release LOCK dist PACKAGES cluster package dist COMMAND ${guide} Replicated)
