# The site of the pages: `./dev docs`. Its menu is made from docs/index.md.
site_name: Anel
site_dir: build/site
use_directory_urls: false  # so that pages can be read without a server; only the search needs one
theme:
  name: mkdocs  # Debian 12's other theme, readthedocs, lacks some of its scripts
  highlightjs: false  # it would be fetched from the internet
hooks: [docs/site_hook.py]
