"""Prints the dead links of a built site and its resources on other hosts, and fails if there are any.

    python3 tests/repo/docs/check_site.py FOLDER
"""

import re
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Document(HTMLParser):
    """Holds the anchors, links and resources of a page or a style sheet."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.resources: set[str] = set()
        if path.suffix == ".css":
            self.resources.update(re.findall(r"""(?:url\(|@import\s*(?=["']))["']?([^"')]+)""", path.read_text()))
        else:
            self.feed(path.read_text())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if not value:
                continue
            if name == "id" or (tag, name) == ("a", "name"):
                self.anchors.add(value)
            elif (tag, name) == ("a", "href"):
                self.links.add(value)
            elif name in {"href", "src", "data", "poster"}:
                self.resources.add(value)
            elif name == "srcset":
                self.resources.update(candidate.split()[0] for candidate in value.split(","))


def problems_of(site: Path) -> list[str]:
    documents = {path: Document(path) for path in sorted(site.rglob("*")) if path.suffix in {".html", ".css"}}
    problems = [] if site / "index.html" in documents else ["index.html is missing"]
    for path, document in documents.items():
        name = path.relative_to(site)
        for address in sorted(document.links | document.resources):
            url = urlsplit(address)
            if url.scheme or url.netloc:
                if address in document.resources and url.scheme != "data":
                    problems.append(f"{name}: loads {address} from another host")
                continue
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            # A browser shows no index.html for a folder on disk, so the target must be a file.
            if not target.is_file() or not target.is_relative_to(site):
                problems.append(f"{name}: {address} is not in the site")
            elif url.fragment and target in documents and unquote(url.fragment) not in documents[target].anchors:
                problems.append(f"{name}: {address} has no such anchor")
    return problems


if __name__ == "__main__":
    sys.exit("\n".join(problems_of(Path(sys.argv[1]).resolve())) or None)
