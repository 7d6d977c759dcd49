"""A hook of mkdocs that gives the site the layout of the repository, so that a relative link works in both.

The site has the README as its front page, the pages of docs/, and every file or folder that one of its pages links to.
"""

import html
import json
import logging
import os
import pathlib
import re

from mkdocs.structure.files import File
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import BashLexer
from pymdownx.superfences import fence_code_format

ROOT = pathlib.Path(__file__).resolve().parent.parent
LISTINGS = ROOT / "build" / "site_listings"
log = logging.getLogger("mkdocs.hooks.site")


def from_root(page, link):
    return os.path.normpath(os.path.join(os.path.dirname(page), link))


def links(page):
    text = re.sub(r"^```.*?^```|`[^`\n]*`", "", (ROOT / page).read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    return [from_root(page, link) for link in re.findall(r"\]\((?!\w+:)([^)#\s]+)", text)]


def session(source, *_, **__):
    """Renders a `console` block. Pygments' own lexer would take a line of output such as ##### for a root prompt."""
    parts = []
    for match in re.finditer(r"\$ ((?:.*\\\n)*.*\n)|.*\n", source + "\n"):  # a command continues after a backslash
        if match[1]:
            text = highlight(match[1], BashLexer(), HtmlFormatter(nowrap=True))
            parts.append(f'<span class="prompt">$ </span><span class="command">{text}</span>')
        else:
            parts.append(f'<span class="output">{html.escape(match[0])}</span>')
    return f'<div class="highlight session"><pre><code>{"".join(parts)}</code></pre></div>'


def on_config(config):
    """Makes the menu from the headings and lists of docs/index.md, and styles the blocks that show output."""
    def entry(title, link):
        return {title: from_root("docs/index.md", link)}
    _, *parts = (ROOT / "docs/index.md").read_text(encoding="utf-8").split("\n## ")
    config["nav"] = [{"Home": "README.md"}, {"All pages": "docs/index.md"}]
    for part in parts:
        items = "".join(re.findall(r"(?m)^(?:-|\d+\.) .*", part))
        config["nav"].append({part.split("\n")[0]: [entry(*one) for one in re.findall(r"\[(.+?)\]\((.+?)\)", items)]})
    config["mdx_configs"]["pymdownx.superfences"] = {"custom_fences": [
        {"name": "console", "class": "session", "format": session},
        {"name": "text", "class": "printed", "format": fence_code_format}]}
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
        if pathlib.Path(path).suffix not in ("", ".md", ".png", ".svg", ".css"):  # a browser shows text, but would download source
            file.dest_uri = file.url = f"{path}.txt"
            file.abs_dest_path = os.path.join(config["site_dir"], file.dest_uri)
        files.append(file)

    for file in list(files):
        if file.abs_src_path.startswith(config["docs_dir"]):  # the others are the theme's
            files.remove(file)
    patterns = ("README.md", "docs/**/*.md", "docs/**/*.png", "docs/theme/*")
    wanted = [str(path.relative_to(ROOT)) for pattern in patterns for path in ROOT.glob(pattern)]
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


def on_page_content(content, **_):
    """Lets a long word in a table, such as a URL, wrap after its punctuation. Otherwise it squeezes the other columns."""
    def breakable(word):
        return re.sub(r"(?<=[/,.=|_])(?=\w)", "<wbr>", word[0])
    return re.sub(r"(?s)<td.*?</td>", lambda cell: re.sub(r"[^\s<>]{24,}(?![^<]*>)", breakable, cell[0]), content)


def on_post_build(config):
    """Removes the internals from the search index. Material 8.2 has no setting for excluding pages."""
    path = pathlib.Path(config["site_dir"], "search", "search_index.json")
    index = json.loads(path.read_text(encoding="utf-8"))
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith("docs/internals/")]
    path.write_text(json.dumps(index), encoding="utf-8")
