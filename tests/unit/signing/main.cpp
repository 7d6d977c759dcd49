#define BOOST_TEST_MODULE signing
#define BOOST_TEST_DYN_LINK
#include <boost/test/unit_test.hpp>
