#!/bin/bash
# Tests the password files of beachd and beach.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
unset BEACH_PASSWORD BEACH_PASSWORD_FILE

# Kubernetes presents a secret as a symbolic link, and replaces its target.
printf '\xef\xbb\xbf sand castle\r\n' > first
ln -s first secret
start_beachd log --dir db --password-file secret
cli() { redis-cli -h 127.0.0.1 -p "$port" --no-auth-warning "$@"; }
native() { beach --connect "127.0.0.1:$port" "$@"; }
check "a client needs the password" "NOAUTH*" cli GET conch
check "spaces belong to it, but the BOM and CRLF do not" OK cli -a ' sand castle' SET conch spiral
check "CONFIG does not show the file" "" cli -a ' sand castle' CONFIG GET 'password*'

for ending in '' '\n' '\r\n' '\n\n'; do
  printf ' sand castle%b' "$ending" > copy
  check "beach reads a file that ends with '$ending'" spiral native --password-file copy get conch
done
check "beach says how to give a password" "*--password-file*<exit 2>" native get conch
BEACH_PASSWORD_FILE=secret check "a variable names the file" spiral native get conch
BEACH_PASSWORD_FILE=absent check "it needs no server" "*" beach --db local put a b
BEACH_PASSWORD_FILE=absent BEACH_PASSWORD=' sand castle' \
  check "BEACH_PASSWORD overrides that variable" spiral native get conch
BEACH_PASSWORD=wrong check "the flag overrides both" spiral native --password-file secret get conch
check "an export as RDB logs in, too" "*" native --password-file secret export out.rdb

reloads=0
reload() {
  kill -HUP "$server"
  reloads=$((reloads + 1))
  await_line log reloaded "$reloads"
}
exec 3<> "/dev/tcp/127.0.0.1/$port"
on_open_connection() { printf '%s\r\n' "$1" >&3 && head -n 1 <&3; }
check "a connection logs in" "+OK*" on_open_connection 'AUTH " sand castle"'
reload
check "it stays logged in if a reload finds the same password" ":1*" on_open_connection 'EXISTS conch'
: > first
reload
check "an empty file is not reloaded" "*not reloaded: password-file: secret is empty*" cat log
check "and changes nothing" ":1*" on_open_connection 'EXISTS conch'
echo pearl > second
ln -sf second secret
reload
check "a new password ends the login" "-NOAUTH*" on_open_connection 'EXISTS conch'
check "the old one is refused" "*WRONGPASS*<exit 2>" native --password-file copy get conch
check "the new one is accepted" spiral cli -a pearl GET conch
check "the log has no password" "0 <exit 1>" grep -c 'castle\|pearl' log

config() { beachd --check-config --password-file "$@"; }
check "a password file is authentication" '*password-file = "secret"*' config secret --bind sim
check "an absent file" "*password-file: *absent*<exit 2>" config absent
check "a directory" "*password-file: *db*<exit 2>" config db
hash=$(beachd --hash-password < second)
for row in '\n|is empty' 'a\nb\n|has several lines' '\xff\xfea\0|is UTF-16' "$hash|holds a hash" \
  "$(printf '%05000d' 0)|is 5000 bytes long"; do
  printf '%b' "${row%|*}" > bad
  check "beachd refuses a file that ${row#*|}" "*password-file: bad ${row#*|}*<exit 2>" config bad
  check "and so does beach" "*bad ${row#*|}*<exit 2>" native --password-file bad get conch
done
check "two passwords" "*both password-file and password-hash*<exit 2>" config secret --password-hash "$hash"
echo '[default]' > users.toml
check "two default users" "*both password-file and users.toml*<exit 2>" config secret --users-file users.toml

[ "$failures" -eq 0 ]
