# Tests of the feed.
anel_test(feed SANITIZED)
