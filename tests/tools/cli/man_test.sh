#!/bin/bash
# Checks that the manual pages from --man are valid, complete and reproducible.
set -euo pipefail
bin=$BEACHDB_BIN_DIR
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0
fail() { echo "FAILED: $*"; failures=$((failures + 1)); }

for program in beach wal_dump sst_dump manifest_dump raft_dump beachd; do
  page=$work/$program.1
  "$bin/$program" --man > "$page"
  "$bin/$program" --man | cmp - "$page" || fail "$program --man differs from run to run"
  # The pages have no date, so that the same source always gives the same page.
  # mandoc exits with 1 or 2 if it has findings, and with a higher code if it failed itself.
  mandoc -T lint -W warning "$page" > "$work/lint" || [ $? -le 2 ] || fail "$program: mandoc failed"
  grep -v 'missing date' "$work/lint" && fail "$program: mandoc finds fault"
  LC_ALL=C.UTF-8 MANWIDTH=80 man --warnings -l "$page" > "$work/text" 2> "$work/warnings" < /dev/null ||
    fail "$program: man cannot show it"
  [ ! -s "$work/warnings" ] || { cat "$work/warnings"; fail "$program: man warns"; }
  [ "$program" != beachd ] || continue  # The page of beachd formats its options differently.
  # Every option in --help must appear in the page.
  for option in $("$bin/$program" --help | grep -oE '^  (-h,)?--[a-z-]+' | grep -oE -- '--[a-z-]+'); do
    grep -qF -- "\\fB${option//-/\\-}\\fR" "$page" || fail "$program: the page lacks $option"
  done
done

# Checks that each command below COMMAND has a section with all its options, and with its required ones in the heading.
check_commands() {  # [COMMAND...]
  local command name section option
  for command in $("$bin/beach" "$@" --help | sed -n '/^Subcommands:/,/^$/s/^  \([a-z-]\+\) .*/\1/p'); do
    name=${*:+$* }$command
    section=$(sed -n "/^\.SS \"${name}[ \"]/{:next;p;n;/^\.S[SH] /q;b next}" "$work/beach.unescaped")
    [ -n "$section" ] || fail "beach: the page lacks the command $name"
    "$bin/beach" "$@" "$command" --help | sed -n '/^Options:/,/^$/p' > "$work/options"
    while read -r option; do
      grep -qF -- "fB${option}fR" <<< "$section" || fail "beach $name: the page lacks $option"
    done < <(grep -oP '^  \K--[a-z-]+' "$work/options")
    while read -r option; do
      [[ ${section%%$'\n'*} == *"$option"* ]] || fail "beach $name: the page does not require $option"
    done < <(grep -oP '^  \K--[a-z-]+(?= .*REQUIRED)' "$work/options")
    check_commands "$@" "$command"
  done
}
tr -d \\\\ < "$work/beach.1" > "$work/beach.unescaped"
check_commands
grep -q '^\.SS "delete .*KEY.*\.\.\.' "$work/beach.1" || fail "beach: the page does not say that delete takes several keys"
grep -q '^\.SH EXIT STATUS' "$work/beach.1" || fail "beach: the page lacks the exit codes"

[ "$failures" -eq 0 ] || exit 1
