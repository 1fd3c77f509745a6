#!/bin/bash
# An export holds everything that its source has, or it is refused and leaves no file.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

start_beachd log --dir served
ask() { redis-cli -p "$port" "$@" > /dev/null; }
remote() { beach --connect "127.0.0.1:$port" "$@"; }

# refused NAME TEXT FILE COMMAND... checks an export to FILE that only --force writes.
refused() {
  check "$1 is refused" "*$2*--force*<exit 2>" "${@:4}" "$3"
  check "$1 leaves no file" "" find . -name "$3*"
  check "$1 is exported with --force" "*warning: *$2*exported*" "${@:4}" "$3" --force
  rm "$3"
}

for database in 0 1 15; do ask -n $database MSET conch "$database" whelk "$database"; done
check_same "TSV has all databases" beach --db served export --format tsv == remote export --format tsv
check "CSV cannot" "*database 1 has keys*--select*<exit 2>" remote export all.csv
check "--select 0 chooses one" "key,value conch,0 whelk,0" remote --select 0 export --format csv
check "--select 15 too" "conch?15 whelk?15" remote --select 15 export --format tsv

# The export waits within database 0 while its reader does not empty the pipe.
seq 100000 | sed 's/$/\tx/' | remote --select 0 load - --format tsv > /dev/null
ask SET zebra moves
beach --db served export --format jsonl > before.jsonl
move_during_export() {
  remote export --format jsonl | {
    IFS= read -r first
    ask MOVE zebra 7
    ask -n 15 FLUSHDB
    printf '%s\n' "$first"
    cat
  }
}
move_during_export > during.jsonl
check "an export has one state of all databases" "" cmp before.jsonl during.jsonl
ask FLUSHALL
for database in 0 1 15; do ask -n $database MSET conch "$database" whelk "$database"; done

ask SET lease mine EX 100000
for format in tsv csv; do refused "a TTL in $format" "cannot store TTLs" "a.$format" remote --select 0 export; done
ask DEL lease
ask FUNCTION LOAD $'#!lua name=shells\nredis.register_function("seven", function() return 7 end)'
refused "a function in TSV" "library 'shells'" a.tsv remote export
ask -n 1 FT.CREATE docs SCHEMA kind TAG
refused "an index in TSV" "index 'docs'" a.tsv remote --select 1 export
refused "an index for Valkey" "search indexes" a.rdb remote export --for valkey

ask -n 1 HSET doc kind shell
ask -n 15 SET "" empty PXAT 4000000000123
ask -n 15 RPUSH orders $(seq 1000)
bounds=("" "--from 64" "--to 64" "--prefix 63" "--prefix ffff6401" "--from ffff640164 --to ffff640f64")
for bound in "${bounds[@]}"; do
  read -ra words <<< "$bound"
  beach --db served --hex export --format jsonl "${words[@]}" > local.jsonl
  remote --hex export --format jsonl "${words[@]}" > remote.jsonl 2> /dev/null
  check "a server and its directory export the same with '$bound'" "" cmp local.jsonl remote.jsonl
done

for format in jsonl batches; do
  remote export "all.$format" > /dev/null 2>&1
  check "all databases do not fit into one" "*belongs to database 1: remove --select*<exit 2>" remote --select 3 load "all.$format"
  ask FLUSHALL
  ask FUNCTION FLUSH
  remote load "all.$format" > /dev/null
  check_same "$format brings everything back" cat all.jsonl == beach --db served export --format jsonl
done

ask -n 1 FT.ALTER docs SCHEMA ADD size NUMERIC
check "a load that cannot create an index fails" "*'docs'*was not created*--force*<exit 2>" remote load all.jsonl
check "unless it is forced" "*warning: *was not created*loaded*" remote load all.jsonl --force

stop_beachd TERM
printf 'user default on nopass ~* &* +@all -select\n' > confined.acl
start_beachd confined.log --dir confined --aclfile confined.acl
check "a user who cannot read the other databases is told so" "*--select N*NOPERM*<exit 2>" remote export --format tsv

printf '\xff\xffmine\t1\n' | beach --db embedded load - --format tsv > /dev/null
refused "a reserved key in RDB" "belong to no database" a.rdb beach --db embedded export

[ "$failures" -eq 0 ]
