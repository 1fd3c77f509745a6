#!/bin/bash
# `beach` reads the directory of a cluster member, but changes it only through `beach cluster`. The
# files NODE and ENGINE are the examples of the format's specification.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

page=$root/docs/internals/formats/member-directory.md
engine=node/engine-0000000000000007
beach --db "$engine" put conch spiral
grep '^beachdb-node ' "$page" > node/NODE
grep '^beachdb-engine ' "$page" > node/ENGINE

check "get follows ENGINE" "spiral" beach --db node get conch
check "so does tree" "*1 file*" beach --db node tree
check "so does the repl" "spiral" beach --db node repl <<< "get conch"
check "so does salvage" "*cluster member*complete: 1 key*" beach salvage node saved
check "so does diff" "*" beach diff node saved
refusal="*belongs to a cluster member*beach cluster leave*<exit 2>"
check "put is refused" "$refusal" beach --db node put a b
check "also in the subdirectory" "$refusal" beach --db "$engine/" put a b
check "so is a backup" "$refusal" beach --db node backup create backups

check "inspect" "node *a1 cluster *b2 *problem: a comparison*<exit 1>" beach cluster inspect node
check "inspect of a standalone database" "*not the directory of*<exit 2>" beach cluster inspect saved
check "recover needs --yes" "*will be lost*Add --yes*<exit 1>" beach cluster recover node
cp -r node other
check "recover compares" "*most recent survivor is node*<exit 1>" beach cluster recover node other
check "recover needs data" "*has not received*<exit 2>" beach cluster recover node --yes
check "leave" "*not the only member*<exit 2>" beach cluster leave node
check "rejoin obeys --read-only" "*remove --read-only*<exit 2>" beach --read-only cluster rejoin node
check "rejoin" "The old data is now in node/old-*a1.*replaces node *c3." beach cluster rejoin node
check "the old data is readable" "spiral" beach --db node/old-00000000000000a1 get conch

[ "$failures" -eq 0 ]
