# Writes the status page's files into a C++ source. Usage: cmake -D FOLDER=... -D OUT=... -P embed_page.cmake
set(source "// Generated from programs/aneld/page/ by the build.\n#include \"programs/aneld/page/page.hpp\"\n\nnamespace anel::page {\n")
foreach(pair "html;index.html" "script;page.js" "diagram_script;diagram.js" "style;page.css"
             "token_script;token.js" "failover_script;failover.js" "search_html;search.html" "search_script;search.js")
  list(GET pair 0 name)
  list(GET pair 1 file)
  file(READ "${FOLDER}/${file}" text)
  if(text MATCHES "\\)anel_page\"")
    message(FATAL_ERROR "${FOLDER}/${file}: the file must not contain the raw string delimiter anel_page")
  endif()
  string(APPEND source "const std::string_view ${name} = R\"anel_page(${text})anel_page\";\n")
endforeach()
string(APPEND source "}  // namespace anel::page\n")
file(WRITE "${OUT}" "${source}")
