#!/bin/bash
# Checks that scripts/bench/bench resumes an interrupted run, and that the docs show the recorded results.
# The bench program is replaced by a stub.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/bin"
cat > "$work/bin/bench" << 'END'
#!/bin/bash
while [ "$1" != --out ]; do shift; done
echo "$2" >> "$WORK/calls"
[ ! -e "$WORK/interrupted" ] || exit 2
mkdir -p "$2"
printf '%s\n' '# bench' '' '- source: 1234567' '- work: 7 keys.' '' '## Throughput' '' 'Median of the rounds.' '' \
  '| workload | per second | beachdb | lmdb |' '|---|---|---|---|' \
  '| scan | records | 3.0M (2.0M..4.0M) | 1.5M (1.0M..2.0M) |' '' '## Latency' '' '| scan | 1 |' > "$2/report.md"
END
chmod +x "$work/bin/bench"
bench() {
  WORK=$work BEACHDB_BIN_DIR=$work/bin BEACHDB_BENCH_DIR=$work \
    "$root/scripts/bench/bench" --full --out "$work/out" "$@" 2> /dev/null
}
calls() { xargs -n 1 basename < "$work/calls" | xargs; }

bench hashed-100
touch "$work/interrupted"
if bench hashed-100 hashed-1k; then echo "FAILED: an interrupted pass is a success"; exit 1; fi
rm "$work/interrupted"
bench hashed-100 hashed-1k
[ "$(calls)" = "hashed-100 hashed-1k hashed-1k" ] || { echo "FAILED: what ran: $(calls)"; exit 1; }
echo "ok: only what is not complete runs again"

mkdir -p "$work/tree/bench" "$work/tree/docs" "$work/tree/scripts/bench"
cp "$root/scripts/bench/bench-figures" "$work/tree/scripts/bench"
printf '<!-- figures: hashed-1k: scan -->\nold\n<!-- end -->\n' > "$work/tree/README.md"
"$work/tree/scripts/bench/bench-figures" "$work/out/summary.md"
grep -qxF '| `scan` | 3.0M records | 2.0 |' "$work/tree/README.md" || { cat "$work/tree/README.md"; exit 1; }
if grep -q old "$work/tree/README.md"; then echo "FAILED: the old figures are still there"; exit 1; fi
echo "ok: a page shows the figures that it names"

cp -r "$root/README.md" "$root/docs" "$work/tree"
cp "$root/bench/results.md" "$work/tree/bench"
"$work/tree/scripts/bench/bench-figures"
cp "$root/scripts/bench/draw-charts" "$work/tree/scripts/bench"
rm "$work/tree/docs/"{headline,job-queues}.svg
"$work/tree/scripts/bench/draw-charts"
diff "$root/README.md" "$work/tree/README.md"
diff -r "$root/docs" "$work/tree/docs"
echo "ok: the docs show what bench/results.md says, and the charts show their tables"

rm -r "$work/out"
bench threads-64
printf '<!-- figures: threads-64 -->\n<!-- end -->\n' > "$work/tree/docs/new.md"
"$work/tree/scripts/bench/bench-figures" "$work/out/summary.md"
grep -qF '[Commit 1234567]' "$work/tree/docs/new.md" || { cat "$work/tree/docs/new.md"; exit 1; }
diff -r -x new.md "$root/docs" "$work/tree/docs"
echo "ok: one pass is taken alone, with its own commit"

results=$work/tree/bench/results.md
rm -r "$work/tree/docs"
printf '# Title\n\n- source: older\n\n## threads-64\n\nolder\n\n## Notes\n\nby hand\n' > "$results"
"$work/tree/scripts/bench/bench-figures" "$work/out/summary.md"
[ "$(grep -E 'Title|source|older|by hand' "$results" | xargs)" = "# Title - source: 1234567 by hand" ] || { cat "$results"; exit 1; }
echo "ok: a run of all passes replaces the conditions, and keeps the handwritten sections"
