"""Adapts the manual, which is written for GitHub, to MkDocs.

- The navigation comes from the manual's index.
- Each pair of blocks `# With emberctl` and `# With curl` becomes two tabs.
- Files of the repository that a page links to become part of the site, so that every link works
  without access to the repository. They are in neither the navigation nor the search.
"""

import os
import re
import textwrap
from pathlib import Path

from mkdocs.structure.files import File, InclusionLevel

REPOSITORY = Path(__file__).resolve().parents[2]
MANUAL = REPOSITORY / "deploy/docs"
API_GUIDE = REPOSITORY / "openapi/README.md"
# Browsers can show these files. Any other file is wrapped in a page.
COPIED_SUFFIXES = {".json", ".png", ".svg"}
NOT_SEARCHED = "---\nsearch: {exclude: true}\n---\n"

# The lines of a block after its opening fence, with the closing fence.
BODY = r"(?:(?!```).*\n)*```\n"
ALTERNATIVE = re.compile(rf"^```sh\n# With (emberctl|curl)\n({BODY}(?:\n*```text\n{BODY})?)", re.M)
NAMED_FENCE = re.compile(r"^```(\w+) (\S+)$", re.M)
COMMENT = re.compile(r"^<!-- .* -->$", re.M)
INLINE_LINK = re.compile(r"\[([^\]]+)\]\((?!\w+:)([^)#\s]+)[^)\s]*\)")
# Code is matched first, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(
    rf"^```.*\n{BODY}|`[^`]+`|(?P<start>\]\(|^\[[^\]\n]+\]: )(?!\w+:)(?P<path>[^)#\s]+)", re.M)


def site_path(path):
    """Returns where a file or directory of the repository is among the sources of the site."""
    if path == API_GUIDE:
        return "api.md"
    if path.is_relative_to(MANUAL) and not path.is_dir():
        return str(path.relative_to(MANUAL))
    # Many web servers hide names that begin with a dot.
    name = f"source/{path.relative_to(REPOSITORY)}".replace("/.", "/")
    return name if path.suffix in COPIED_SUFFIXES | {".md"} else name + ".md"


def is_in_manual(path):
    return not site_path(path).startswith("source/")


def on_config(config):
    """Makes a section of each heading of the index whose tables or lists name further pages."""
    config.nav = [{"Overview": "README.md"}]
    unlisted = {API_GUIDE, *MANUAL.rglob("*.md")}
    for section in (MANUAL / "README.md").read_text().split("\n## ")[1:]:
        heading, *lines = section.splitlines()
        rows = "\n".join(line for line in lines if line.startswith(("|", "- ")))
        pages = []
        for title, link in re.findall(r"\[([^\]]+)\]\(([^)]+\.md)\)", rows):
            path = (MANUAL / link).resolve()
            if path in unlisted:
                unlisted.remove(path)
                pages.append({title.replace("`", ""): site_path(path)})
        if pages:
            config.nav.append({heading: pages})


def without_outside_links(text, path):
    """Keeps only the text of links to other files than the manual's. Otherwise one link to a
    design document would bring hundreds of source files into the site."""
    return INLINE_LINK.sub(
        lambda link: link[0] if is_in_manual((path.parent / link[2]).resolve()) else link[1], text)


def markdown_of(path):
    """Returns the text of a page, the listing of a directory, or another file as a block."""
    if path.suffix == ".md":
        text = COMMENT.sub("", path.read_text())
        if not is_in_manual(path):
            text = without_outside_links(text, path)
        return NAMED_FENCE.sub(r'```\1 title="\2"', text)
    title = f"# {path.relative_to(REPOSITORY)}\n\n"
    if path.is_dir():
        names = sorted(child.name for child in path.iterdir() if child.name != "__pycache__")
        return title + "".join(f"- [`{name}`]({path.name}/{name})\n" for name in names)
    return f"{title}````\n{path.read_text()}\n````\n"


def relink(text, path):
    """Returns the text of `path` with links that work on the site, and the paths they lead to."""
    targets = []

    def replace(match):
        if not match["path"]:
            return match[0]
        target = Path(os.path.normpath(path.parent / match["path"]))
        if not target.exists() or not target.is_relative_to(REPOSITORY):
            return match[0]  # MkDocs reports the broken link.
        targets.append(target)
        return match["start"] + os.path.relpath(site_path(target), Path(site_path(path)).parent)

    return CODE_OR_LINK.sub(replace, text), targets


def tab(alternative):
    tool, blocks = alternative.groups()
    # The exclamation mark begins a new set of tabs, so that adjacent pairs stay apart.
    mark = "===!" if tool == "emberctl" else "==="
    return f'\n{mark} "{tool}"\n\n' + textwrap.indent(f"```sh\n{blocks}\n", "    ")


def on_files(files, config):
    """Converts the pages, and adds everything that their links lead to."""
    pending = [API_GUIDE, *MANUAL.rglob("*.md")]
    seen = set(pending)
    while pending:
        path = pending.pop()
        if original := files.get_file_from_path(site_path(path)):
            files.remove(original)
        if path.suffix in COPIED_SUFFIXES:
            files.append(File.generated(config, site_path(path), abs_src_path=str(path)))
            continue
        text = markdown_of(path)
        if path.suffix == ".md" or path.is_dir():
            text, targets = relink(text, path)
            text = ALTERNATIVE.sub(tab, text)
            pending += set(targets) - seen
            seen.update(targets)
        inclusion = InclusionLevel.INCLUDED
        if not is_in_manual(path):
            text = NOT_SEARCHED + text
            inclusion = InclusionLevel.NOT_IN_NAV
        files.append(File.generated(config, site_path(path), content=text, inclusion=inclusion))
