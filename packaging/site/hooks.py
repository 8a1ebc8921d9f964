"""MkDocs hooks that complete the navigation, make links to the rest of the repository work, and improve accessibility."""

import re
from pathlib import Path

REPOSITORY = "https://github.com/holdfast-storage/holdfast/blob/main/"
RELATIVE_LINK = re.compile(r"(?<=\]\()[\w./-]+(?=[#)])")


def on_config(config):
    """Appends the decision records, whose file names are in reading order, to the navigation."""
    records = sorted(Path(config.docs_dir, "adr").glob("*.md"))
    config.nav.append({"Decision records": ["adr/" + record.name for record in records]})


def on_page_markdown(markdown, page, config, files):
    """Points links to directories, and to files outside docs, at the repository. Broken links remain, and fail."""
    docs = Path(config.docs_dir).resolve()

    def rewrite(link):
        target = (Path(page.file.abs_src_path).parent / link[0]).resolve()
        if target.is_dir() or (target.exists() and not target.is_relative_to(docs)):
            return REPOSITORY + target.relative_to(docs.parent).as_posix()
        return link[0]

    return RELATIVE_LINK.sub(rewrite, markdown)


def on_post_page(output, page, config):
    """Names the theme's search dialog for screen readers."""
    dialog = 'data-md-component="search" role="dialog"'
    return output.replace(dialog, dialog + ' aria-label="Search"')
