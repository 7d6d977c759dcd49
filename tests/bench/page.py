"""Pages with measured tables: what stands between two markers of one name is rewritten, everything else is people's."""

import re

# Users do not need these tables, so they stand in the README of this folder. All others are in docs/internals/PERFORMANCE.md.
NOTEBOOK = ("musts", "bare", "callers", "search")


class NoMarkers(Exception):
    """The page has no place for a table; the text names it."""


def split(tables):
    """The tables of the page for users, and those of the notebook."""
    return ({name: table for name, table in tables.items() if name not in NOTEBOOK},
            {name: table for name, table in tables.items() if name in NOTEBOOK})


def rewritten(text, tables):
    for name, table in tables.items():
        begin, end = f"<!-- bench:{name} -->", f"<!-- /bench:{name} -->"
        place = re.compile(re.escape(begin) + r"\n.*?" + re.escape(end), re.DOTALL)
        if not place.search(text):
            raise NoMarkers(f"no place for the table '{name}': {begin} ... {end}")
        text = place.sub(lambda _, table=table, begin=begin, end=end: f"{begin}\n{table}\n{end}", text)
    return text


def rewrite(path, tables):
    with open(path, encoding="utf-8") as file:
        text = file.read()
    with open(path, "w", encoding="utf-8") as file:
        file.write(rewritten(text, tables))
