"""Makes a site of the repository's Markdown files, as they are: make docs.

The navigation is the table of docs/README.md. What pages link to beside pages becomes a page too: a
file with its text, a folder with its files.
"""

import os
import re
import shutil
import subprocess
from contextlib import suppress
from html import escape
from pathlib import Path

from pygments.lexers import get_lexer_for_filename
from pygments.util import ClassNotFound

root = Path(__file__).parents[2]
files = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=root, check=True, capture_output=True, text=True).stdout.split()
files = [f for f in files if (root / f).exists()]
pages = [f for f in files if f.endswith(".md") and "/testdata/" not in f]
folders = {str(p) for f in files for p in Path(f).parents}

project = "kzfast"
extensions = ["myst_parser"]
include_patterns = ["*.md", "**/*.md"]
exclude_patterns = ["bin", "bench/out", "**/node_modules", "**/testdata"]
root_doc = "README"
myst_heading_anchors = 6  # named as GitHub does
myst_enable_extensions = ["html_image", "linkify"]
myst_linkify_fuzzy_links = False
myst_url_schemes = {"http": None, "https": None, "mailto": None, "shown": "{{path}}"}
suppress_warnings = ["misc.highlighting_failure", "myst.header"]
html_theme = "furo"
html_title = "kzfast"
html_static_path = ["site.css", "site.js"]
html_css_files = ["site.css"]
html_js_files = ["site.js"]
html_copy_source = False
html_show_copyright = False
html_show_sphinx = False

link = re.compile(r"(?<=\]\()([^)\s#:]+)(#[^)\s]*)?(?=\))")
picture = re.compile(r"\.(webp|png|svg|gif|jpg)$")


def resolve(page, to):
    return os.path.normpath(os.path.join(os.path.dirname(page), to))


def linked():
    """Answers the files and folders that pages link to, and that are no pages themselves."""
    found = {resolve(p, to) for p in pages for to, _ in link.findall((root / p).read_text())}
    return {f for f in found & (set(files) | folders) - set(pages) if not picture.search(f)}


def contents():
    """Answers the pages below each page, as (caption, pages)."""
    groups, listed = [("", ["docs/README.md"])], {"README.md", "docs/README.md"}
    for row in (root / "docs/README.md").read_text().splitlines():
        if caption := re.match(r"\| \*\*(.+)\*\* \|", row):
            groups.append((caption[1][0].upper() + caption[1][1:], []))
        elif row.startswith("|"):
            for to, _ in link.findall(row):
                page = resolve("docs/README.md", to)
                if page in pages and page not in listed:
                    groups[-1][1].append(page)
                    listed.add(page)
    below = {"README.md": groups}
    for page in sorted(set(pages) - listed):  # belongs to the nearest README
        folder = Path(page).parent
        while (parent := str(folder / "README.md")) not in pages or parent == page:
            folder = folder.parent
        below.setdefault(parent, []).append(("", [page]))
    return below


below = contents()
shown = linked()


def read(app, name, source):
    """Gives a page its place, its links and the titles of its code blocks."""
    page = name + ".md"

    def follow(m):
        to = resolve(page, m[1])
        return "shown:" + os.path.relpath(to, os.path.dirname(page) or ".") + ".html" if to in shown else m[0]

    text = link.sub(follow, source[0])
    text = re.sub(r'^( *)(```+)(\S+) title="([^"]+)"$', r"\1\2{code-block} \3\n\1:caption: \4\n", text, flags=re.M)
    for caption, list in below.get(page, []):
        text += "\n\n```{toctree}\n:hidden:\n:titlesonly:\n" + (f":caption: {caption}\n" if caption else "")
        text += "".join("/" + p.removesuffix(".md") + "\n" for p in list) + "```\n"
    source[0] = text


def show(app):
    """Makes the pages of files and folders. A folder leads to those of its files that have a page."""
    for path in shown:
        if path in folders:
            rows = ""
            for name in sorted({f.removeprefix(path + "/").split("/")[0] for f in files if f.startswith(path + "/")}):
                to = f"{path}/{name}"
                label = escape(name)
                if to in shown or to in pages:
                    label = f'<a href="{os.path.basename(path)}/{name.removesuffix(".md")}.html">{label}</a>'
                rows += f"<li>{label}</li>"
            body = f"<ul>{rows}</ul>"
        else:
            text, language = (root / path).read_text(errors="replace"), "text"
            if len(text) < 20_000:  # colours take long
                with suppress(ClassNotFound):
                    language = get_lexer_for_filename(path).aliases[0]
            body = app.builder.highlighter.highlight_block(text, language)
        yield path, {"title": path, "body": f"<h1>{escape(path)}</h1>{body}"}, "page.html"


def finish(app, error):
    """Has pictures where HTML in pages looks for them, and a first page."""
    if error:
        return
    out = Path(app.outdir)
    for f in files:
        if f.startswith("docs/") and picture.search(f):
            (out / f).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(root / f, out / f)
    shutil.copy(out / "README.html", out / "index.html")


def setup(app):
    app.connect("source-read", read)
    app.connect("html-collect-pages", show)
    app.connect("build-finished", finish)
