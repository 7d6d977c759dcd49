// XXH3 from libxxhash. Where the library can, it picks the widest vector instructions that the processor has.
#pragma once

#include <xxhash.h>
#ifdef ANEL_XXH3_DISPATCH
#include <xxh_x86dispatch.h>
#endif
