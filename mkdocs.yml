# The documentation site: `./dev docs`. Its navigation is generated from docs/index.md.
# It has to work with Material 8.2 (Debian 12) and 9.6 (Debian 13), and must load nothing from the network.
site_name: Anel
site_dir: build/site
use_directory_urls: false  # so that pages can be read without a server; only the search needs one
theme:
  name: material
  font: false  # the default fonts come from Google
  logo: docs/theme/logo.svg
  favicon: docs/theme/logo.svg
  features: [content.code.copy, navigation.footer]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [docs/theme/site.css]
markdown_extensions:
  - sane_lists
  - toc: {permalink: true, toc_depth: 3}
  - pymdownx.highlight
  - pymdownx.superfences
hooks: [docs/site_hook.py]
