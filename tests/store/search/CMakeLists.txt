# Tests of filters, in a folder and through a node.
anel_test(feed_search TIER full SANITIZED TSAN)
anel_test(fields SANITIZED)
anel_test(fields_limits TIER full)
anel_test(page_search TIER full SANITIZED TSAN)
anel_test(questions NEEDS stepped_clock)
anel_test(reader_filters TIER full SANITIZED)
anel_test(search TIER full SANITIZED)
