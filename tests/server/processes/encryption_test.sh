#!/bin/bash
# Tests encrypted archives and backups with a real server, and that no form of a backup stays plain in silence.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
remote() { beach --connect "127.0.0.1:$port" "$@"; }
restored() {  # DIRECTORY KEY-FILE; prints the restored secret
  rm -rf restored
  beach backup restore "$1" restored --key-file "$2" > /dev/null && beach --db restored get secret
}
openssl rand -hex 32 > old.key
openssl rand -hex 32 > new.key
secret=$(openssl rand -hex 8)

check "the check reads the key file" "*cannot read the key file*<exit 2>" \
  beachd --archive archive --archive-key-file late.key --check-config

start_beachd log --dir db
remote put secret "$secret"
check "a repository cannot be encrypted" "*without encryption*<exit 2>" remote backup create "$work/plain" --key-file old.key
remote backup create "$work/plain" > /dev/null
check "a plain repository is not restored with a key" "*never encrypted*<exit 2>" restored plain old.key
check "an empty path is no choice" "*the path is empty*<exit 2>" remote backup create empty --download --key-file ""
check "nor is an empty variable" "*BEACH_ARCHIVE_KEY_FILE is empty*<exit 2>" \
  env BEACH_ARCHIVE_KEY_FILE= beach --db absent backup create empty
check "beach does not show a key that replaces the path" "beach: --key-file: this is a key*<exit 2>" \
  env BEACH_ARCHIVE_KEY_FILE="$(cat old.key)" beach backup list archive
check "nor does the server" "beachd: archive-key-file: this is a key: put it into a file, and name that file*<exit 2>" \
  beachd --archive-key-file "$(cat old.key new.key)" --check-config
stop_beachd

printf 'user default on nopass ~* &* +@all\nuser backup on >sand ~* +@all -config|get\n' > users.acl
start_beachd log --dir db --archive archive --archive-key-file late.key --aclfile users.acl
await_line log 'cannot read the key file'
check "a late key file keeps no client out" "$secret" remote get secret
cp old.key late.key
await_line log 'has base 1'
check "a server with a key writes no repository" "*cannot be encrypted*<exit 2>" remote backup create "$work/plain"
check "a plain download is refused" "*this backup is not; add --key-file*<exit 2>" remote backup create unprotected --download
without_config() { BEACH_PASSWORD=sand remote --user backup backup create "$@" --download; }
check "also for a user without CONFIG GET" "*this backup is not; add --key-file*<exit 2>" without_config limited
check "who can force it" "*warning: *backup 1 in*" without_config limited --force
check "unless it is forced" "*warning: *backup 1 in*" remote backup create unprotected --download --force
remote backup create downloads --download --key-file old.key > /dev/null

check "a rotation adds a key" "kept the key * added the key *" beach backup rotate-key archive --key-file <(cat old.key new.key)
cp new.key late.key
cp -a archive earlier
check "a removal needs consent" "*0.5.0 can neither archive nor restore: add --yes*<exit 2>" beach backup rotate-key archive --key-file new.key
check "a rotation removes a key" "*removed the key *" beach backup rotate-key archive --key-file new.key --yes
remote put later "$secret"
stop_beachd
beach --db db backup create closed --key-file old.key > /dev/null

check "a plain backup shows the secret" "" grep -rq "$secret" unprotected
check "no encrypted object does" "*<exit 1>" grep -rq "$secret" archive downloads closed
for place in downloads closed; do check "$place restores" "$secret" restored "$place" old.key; done
check "the archive restores" "$secret" restored archive new.key
check "with the write after the rotation" "$secret" beach --db restored get later
check "the old key" "*has the wrong key*<exit 2>" restored archive old.key
cp -a earlier mixed && cp -a archive/*-0 mixed
check "the old key opens an earlier copy" "$secret" restored earlier old.key
check "but no later write" "*its authentication fails*<exit 1>" beach backup verify mixed --key-file old.key
for place in archive:new downloads:old closed:old; do
  rm -rf partial && cp -a "${place%:*}" partial && rm -r partial/keys
  check "${place%:*} restores without keys/" "$secret" restored partial "${place#*:}.key"
done
check "verify misses that folder" "*a copy of the data key*<exit 1>" beach backup verify partial --key-file old.key
mkdir emptied && cp -a closed/keys closed/spare emptied
check "a directory with only key sets takes a backup" "backup 1 in*" beach --db db backup create emptied --key-file old.key
rm -r partial/spare
check "nothing restores without both folders" "*has lost its folders*<exit 2>" restored partial old.key
rm -r closed/spare
check "verify accepts a backup without a spare copy" "*all is well*" beach backup verify closed --key-file old.key
check "no key" "*is encrypted: name its key file*<exit 2>" beach backup list archive
check "no plain backup joins" "*is encrypted*<exit 2>" beach --db db backup create closed

export BEACH_ARCHIVE_KEY_FILE=new.key
check "the option overrides the variable" "*has the wrong key*<exit 2>" beach backup verify archive --key-file old.key
sets=(archive/keys/*)
echo damage > "${sets[1]}"
check "verify finds a damaged key set" "*a copy of the data key*<exit 1>" beach backup verify archive
beach backup rotate-key archive > /dev/null
check "its remedy works" "*all is well*" beach backup verify archive
for folder in segments pieces bases; do
  rm -rf changed && cp -a archive changed
  object=$(find changed/*/"$folder" -type f | sort | tail -n 1)
  printf 'changed' | dd of="$object" bs=1 seek=20 conv=notrunc status=none
  check "verify finds a change in $folder" "*${object##*/}: its authentication fails*<exit 1>" beach backup verify changed
done

[ "$failures" -eq 0 ]
