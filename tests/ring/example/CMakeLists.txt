# The test of the small node.
anel_test(small_node SANITIZED NEEDS small_node)
