"""A hook of mkdocs that gives the site the layout of the repository, so that a relative link works in both.

The site has the README as its front page, the pages of docs/, and every file or folder that one of its pages links to.
"""

import logging
import os
import pathlib
import re

from mkdocs.structure.files import File

ROOT = pathlib.Path(__file__).resolve().parent.parent
LISTINGS = ROOT / "build" / "site_listings"
log = logging.getLogger("mkdocs.hooks.site")


def from_root(page, link):
    return os.path.normpath(os.path.join(os.path.dirname(page), link))


def links(page):
    text = re.sub(r"^```.*?^```|`[^`\n]*`", "", (ROOT / page).read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    return [from_root(page, link) for link in re.findall(r"\]\((?!\w+:)([^)#\s]+)", text)]


def on_config(config):
    """Makes the menu from the headings and links of docs/index.md."""
    def entry(title, link):
        return {title: from_root("docs/index.md", link + "index.md" if link.endswith("/") else link)}
    _, *parts = (ROOT / "docs/index.md").read_text(encoding="utf-8").split("\n## ")
    config["nav"] = [{"Home": "README.md"}, {"All pages": "docs/index.md"}]
    for part in parts:
        config["nav"].append({part.split("\n")[0]: [entry(*one) for one in re.findall(r"\[(.+?)\]\((.+?)\)", part)]})
    return config


def listing(folder, names):
    """A page that stands for a folder, with a link to each of its files."""
    page = LISTINGS / folder / "index.md"
    page.parent.mkdir(parents=True, exist_ok=True)
    page.write_text(f"# {folder}\n\n" + "".join(f"- [{name}]({name})\n" for name in names), encoding="utf-8")
    return f"{folder}/index.md"


def on_files(files, config):
    def add(path, source):
        file = File(path, str(source), config["site_dir"], use_directory_urls=False)
        if pathlib.Path(path).suffix not in ("", ".md", ".png", ".svg"):  # a browser shows text, but would download source
            file.dest_uri = file.url = f"{path}.txt"
            file.abs_dest_path = os.path.join(config["site_dir"], file.dest_uri)
        files.append(file)

    for file in list(files):
        if file.abs_src_path.startswith(config["docs_dir"]):  # the others are the theme's
            files.remove(file)
    wanted = ["README.md", *(str(path.relative_to(ROOT)) for kind in ("md", "png") for path in ROOT.glob(f"docs/**/*.{kind}"))]
    seen = set()
    for path in wanted:  # it grows meanwhile
        if path in seen:
            continue
        seen.add(path)
        if (ROOT / path).is_dir():
            names = sorted(file.name for file in (ROOT / path).iterdir() if file.is_file() and file.name[0] != ".")
            wanted += [f"{path}/{name}" for name in names]
            if not {"index.md", "README.md"} & set(names):
                add(listing(path, names), LISTINGS)
        elif (ROOT / path).exists():
            add(path, ROOT)
            wanted += links(path) if path.endswith(".md") else []
        elif not pathlib.Path(path).suffix:  # mkdocs reports only the others
            log.warning("A page links to '%s', which does not exist.", path)
    return files


def on_page_markdown(markdown, **_):
    """The decisions begin lists directly below a bold word, but mkdocs needs an empty line there."""
    return re.sub(r"(?m)^(\*\*.*\*\*)\n- ", r"\1\n\n- ", markdown)
