#!/bin/bash
# Checks what scripts/build-site includes and refuses, and what check_site.py finds, in a tiny repository.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir -p "$root/build" repo/{docs/decisions,include/private}
ln -s "$root/build" repo/build
(cd "$root" && cp -r --parents scripts/{build-site,site,setup/install-python-tools} VERSION.txt \
  packaging/manual.copyright web/static/icon.svg "$work/repo")
cat > repo/scripts/site/navigation.toml << 'END'
["User manual"]
Home = "docs/README.md"
Decisions = ["docs/decisions/*.md"]
END
printf '# First\n\n## A `b.c` / d\n' > repo/docs/decisions/1.md
echo 'int Open();' > repo/include/db.h
echo 'a secret' > repo/include/private/key
build() { printf '# Home\n\n%s\n' "$1" > repo/docs/README.md && repo/scripts/build-site "${2:-site}"; }
check_html() { python3 "$root/tests/repo/docs/check_site.py" site; }

check "links to a folder, a file and an anchor of GitHub are accepted" "*The manual is at*" build '
[Headers](../include), [a decision](decisions/1.md#a-bc--d), and `[code](nowhere.md)`.

<a href="../include/db.h"><img src="../web/static/icon.svg"></a> <a href="decisions/1.md#first">First</a>

| Syntax |
|---|
| `NX\|XX` |

```text
[code](nowhere.md)
```'
check "none of them is dead in the site" "" check_html
check "the linked file is a page" "" grep -q Open site/source/include/db.h.html
check "the subfolders of a linked folder stay out" "<exit 1>" grep -rl 'a secret' site
check "code in a table has no backslash" "" grep -qF 'NX|XX' site/index.html

check "dead links fail the build" "*link to gone.md leads nowhere*link to gone.png leads nowhere*<exit 1>" \
  build '[Gone](gone.md) <img src="gone.png">'
check "a dead anchor fails the build" "docs/README.md:3: anchor does not exist: *gone*<exit 1>" \
  build '[Gone](decisions/1.md#gone)'
echo '# New' > repo/docs/new.md
check "a page outside the navigation fails the build" "docs/new.md: add this page to*<exit 1>" build ''
check "a folder with other files is not replaced" "*holds something other than the site*<exit 1>" build '' repo/include

echo '<a href="gone.html"></a><a href="index.html#gone"></a><img src="//example.org/a.png">' > site/bad.html
echo '@import "https://example.org/a.css";' > site/bad.css
check "the check of the HTML finds each kind of fault" \
  "bad.css: loads*a.png from another host*gone.html is not in the site*#gone has no such anchor <exit 1>" check_html

[ "$failures" -eq 0 ] || exit 1
