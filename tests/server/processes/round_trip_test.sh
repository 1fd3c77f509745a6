#!/bin/bash
# Whatever `beach export` writes, `beach load` restores: every format, locally and with --connect,
# for random awkward keys and values, with and without TTLs.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
seed=${BEACHDB_SEED:-$RANDOM}
echo "replay with BEACHDB_SEED=$seed"
RANDOM=$seed
start_beachd log --dir served
remote() { beach --connect "127.0.0.1:$port" "$@"; }

# These pieces are JSON string text.
pieces=(a 1 ' ' ',' ';' '|' '\"' "'" '=' '-' '@' '\t' '\n' '\r' "\\\\" 'é' '\ufeff' 'sep=' '{' key)
random_text() {
  text=
  for ((n = $1 + RANDOM % 5; n > 0; n--)); do text+=${pieces[RANDOM % ${#pieces[@]}]}; done
}
for ((i = 0; i < 400; i++)); do
  random_text 1
  key=$text
  random_text 0
  ttls=('' ",\"expires_at\":$((4000000000 + RANDOM))" ",\"expires_at_ms\":$((4000000000000 + RANDOM))")
  printf '{"key":"%s","value":"%s"%s}\n' "$key" "$text" "${ttls[RANDOM % 3]}"
done > text.jsonl
printf '%s\n' '{"key_base64":"/wA=","value_base64":"AP8KDQ=="}' | cat text.jsonl - > binary.jsonl

for format in tsv csv jsonl batches; do
  input=binary.jsonl view=jsonl
  if [ $format = csv ]; then input=text.jsonl; fi
  if [ $format = csv ] || [ $format = tsv ]; then view=hex; fi # these formats hold no TTL
  beach --db "from-$format" load $input > /dev/null 2>&1
  beach --db "from-$format" export "local.$format" --force > /dev/null 2>&1
  check "$format loads" "*loaded*" beach --db "to-$format" load "local.$format"
  check "$format is unchanged" "" diff <(beach --db "from-$format" scan --format $view) <(beach --db "to-$format" scan --format $view)

  redis-cli -p "$port" FLUSHALL > /dev/null
  remote load $input > /dev/null 2>&1
  redis-cli -p "$port" SET "" empty PXAT 4000000000123 > /dev/null
  remote export "remote.$format" --force > /dev/null 2>&1
  check "$format loads into a server" "*loaded*" remote --select 5 load "remote.$format"
  check "$format is unchanged there" "" diff <(remote scan --format $view) <(remote --select 5 scan --format $view)
done

check "a Redis URL" "* records*" beach --connect "redis://127.0.0.1:$port" count
check "a served directory" "*use --connect*<exit 5>" beach --db served put a b
check "and its backup" "*use --connect*server runs <exit 5>" beach --db served backup create backups

[ "$failures" -eq 0 ]
