// The status page's static files, which the build embeds from programs/aneld/page/.
#pragma once

#include <string_view>

namespace anel::page {

extern const std::string_view html;
extern const std::string_view script;
extern const std::string_view diagram_script;
extern const std::string_view token_script;
extern const std::string_view failover_script;
extern const std::string_view style;
extern const std::string_view search_html;
extern const std::string_view search_script;

}  // namespace anel::page
