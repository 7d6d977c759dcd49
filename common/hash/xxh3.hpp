// Includes XXH3 from libxxhash, with runtime selection of vector instructions where the library supports it.
#pragma once

#include <xxhash.h>
#ifdef ANEL_XXH3_DISPATCH
#include <xxh_x86dispatch.h>
#endif
