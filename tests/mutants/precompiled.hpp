// What nearly every file includes. It is compiled once for all mutants.
#include <bits/stdc++.h>
#include <fmt/format.h>

#include <tl/expected.hpp>
