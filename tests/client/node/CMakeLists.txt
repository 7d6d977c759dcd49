# The Node.js module of client/node.
anel_test(node TIER full PACKAGES node)
