#!/bin/bash
# Tests the scripts that `beach completion` prints, in bash, zsh and fish.
set -euo pipefail
bin=$BEACHDB_BIN_DIR
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0
check() {  # Arguments: the description, the expected text and the actual text.
  [ "$2" = "$3" ] && return
  echo "FAILED: $1: expected '$2', found '$3'"
  failures=$((failures + 1))
}
for shell in bash zsh fish; do "$bin/beach" completion "$shell" > "$work/$shell"; done
cd "$work"
touch records.tsv
mkdir folder

# ---- bash ---------------------------------------------------------------------------------------
# shellcheck disable=SC1091
. "$work/bash"
typed() {  # Prints the sorted completions that bash offers for the last of the given words.
  COMP_WORDS=("$@")
  COMP_CWORD=$(($# - 1))
  _beach
  printf '%s\n' "${COMPREPLY[@]}" | sort | xargs
}
check "bash: a command" "get" "$(typed beach ge)"
check "bash: a command behind common options" "get" "$(typed beach --db folder --json ge)"
check "bash: an option of a command" "--prefix" "$(typed beach scan --pre)"
check "bash: not one of another command" "" "$(typed beach put --pre)"
check "bash: a common option behind the command" "--db" "$(typed beach put --d)"
check "bash: choices" "csv hex jsonl text tsv" "$(typed beach scan --format '')"
check "bash: a value is no command" "hex" "$(typed beach --db get scan --format h)"
check "bash: a command of a command" "get scan" "$(typed beach explain '' | tr ' ' '\n' | grep -v -- '^--' | xargs)"
check "bash: an option of a command of a command" "--reverse" "$(typed beach explain scan --rev)"
check "bash: files" "records.tsv" "$(typed beach load rec)"
check "bash: directories" "folder" "$(typed beach --db '')"
check "bash: shells" "zsh" "$(typed beach completion z)"
commands=$("$bin/beach" --help | sed -n '/^Subcommands:/,/^$/s/^  \([a-z-]\+\) .*/\1/p' | sort | xargs)
[ -n "$commands" ] || { echo "FAILED: beach --help lists no subcommands"; exit 1; }
check "bash: every command" "$commands" "$(typed beach '' | tr ' ' '\n' | grep -v -- '^--' | xargs)"
check "bash: loaded as a completion" "complete -o filenames -F _beach beach" "$(complete -p beach)"
shellcheck -s bash "$work/bash"

# ---- zsh ----------------------------------------------------------------------------------------
zsh_typed() {
  # shellcheck disable=SC2016
  zsh -f -c 'compdef() { :; }
    compadd() { shift; printf "%s\n" "$@"; }
    _files() { echo "files $*"; }
    source "$1"; shift
    words=("$@"); CURRENT=$#
    _beach' zsh "$work/zsh" "$@" | sort | xargs
}
check "zsh: choices" "csv hex jsonl text tsv" "$(zsh_typed beach scan --format '')"
check "zsh: every command" "$commands" "$(zsh_typed beach '' | tr ' ' '\n' | grep -v -- '^--' | xargs)"
check "zsh: files" "files" "$(zsh_typed beach load '')"
check "zsh: directories" "files -/" "$(zsh_typed beach --db '')"
check "zsh: an option of a command of a command" "--reverse" \
  "$(zsh_typed beach --db get explain scan --rev | tr ' ' '\n' | grep -- '--rev')"

# ---- fish ---------------------------------------------------------------------------------------
fish_typed() {
  HOME=$work XDG_CONFIG_HOME=$work fish --no-config -c "source $work/fish; complete -C '$1'" |
    cut -f 1 | sort | xargs
}
check "fish: choices" "csv hex jsonl text tsv" "$(fish_typed 'beach scan --format ')"
check "fish: every command" "$commands" "$(fish_typed 'beach ')"
check "fish: an option of a command" "--prefix" "$(fish_typed 'beach scan --pre')"
check "fish: a command of a command" "get scan" "$(fish_typed 'beach explain ')"
check "fish: files" "records.tsv" "$(fish_typed 'beach load rec')"

[ "$failures" -eq 0 ] || exit 1
