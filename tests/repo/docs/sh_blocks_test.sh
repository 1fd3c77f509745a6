#!/bin/bash
# Runs every line of every ```sh block in README.md and docs/, and fails if a command fails.
# docs/guides/embedding.md needs an installed library, so tests/packages/install/embed_test.sh runs that page.
# Slow commands are shortened: `make TARGET` becomes a dry run, and `bench` gets few keys and little
# time. The server's default ports are replaced by those of a server that this test starts.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
programs=$BEACHDB_BIN_DIR
work=$(mktemp -d)
# shellcheck source=scripts/lib/beachd.sh
. "$root/scripts/lib/beachd.sh"
trap 'stop_beachd; rm -rf "$work"' EXIT
start_beachd "$work/log" --dir "$work/served"
export no_proxy='*'
export root programs

mkdir -p "$work/tree/bin" "$work/stand-ins"
for program in "$programs"/*; do ln -s "$program" "$work/tree/bin/"; done
cat > "$work/stand-ins/make" << 'END'
#!/bin/bash
exec "$REAL_MAKE" --silent --dry-run -C "$root" "$@" > /dev/null
END
REAL_MAKE=$(command -v make)
export REAL_MAKE
rm -f "$work/tree/bin/bench"
cat > "$work/tree/bin/bench" << 'END'
#!/bin/bash
words=()
engines=(--engines beachdb)
while [ $# -gt 0 ]; do
  words+=("$1")
  case $1 in
    --keys) words+=(2000); shift ;;
    --minutes) words+=(0.002); shift ;;
    --rounds) words+=(1); shift ;;
    --engines) engines=() ;;
  esac
  shift
done
# Accept exit code 1, because such a short run may miss the benchmark's limits.
case " ${words[*]} " in
  *' --report '*) exec "$programs/bench" "${words[@]}" ;;
  *) "$programs/bench" "${words[@]}" "${engines[@]}" --seconds 0.01 || [ $? -eq 1 ] ;;
esac
END
chmod +x "$work/stand-ins/make" "$work/tree/bin/bench"
export PATH=$work/stand-ins:$work/tree/bin:$PATH

# Prints the line number and the text of each command on the page $1.
blocks() {
  awk '$0 == "```sh" { block = 1; next }
    /^```/ { block = 0 }
    block && $0 !~ /^ *(#|$)/ { print FNR " " $0 }' "$1"
}
failures=0
count=0
while IFS= read -r page; do
  while read -r line command; do
    count=$((count + 1))
    command=$(sed -E "s/localhost:6379/127.0.0.1:$port/; s/localhost:8379/127.0.0.1:$http_port/; s/^redis-[a-z]+/& -p $port/" <<< "$command")
    case $command in
      *bin/bench*) [ -x "$programs/bench" ] || { echo "left out: bench is not built: $command"; continue; } ;;
    esac
    if ! (cd "$work/tree" && timeout 120 bash -euo pipefail -c "$command") > "$work/said" 2>&1; then
      echo "FAILED: ${page#"$root/"}:$line: $command"
      sed 's/^/  /' "$work/said" | tail -n 20
      failures=$((failures + 1))
    fi
  done < <(blocks "$page")
done < <(printf '%s\n' "$root/README.md"; find "$root/docs" -name '*.md' ! -name embedding.md | sort)
[ "$count" -ge 6 ] || { echo "FAILED: expected at least 6 commands, found $count"; exit 1; }
[ "$failures" -eq 0 ] || exit 1
