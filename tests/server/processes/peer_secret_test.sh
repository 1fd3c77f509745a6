#!/bin/bash
# Tests that the peer port of a cluster is never more open than its client port.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

echo "a secret of sufficient length" > peer-secret
echo sand > password
printf '[shop]\nread = ["price:"]\n' > users.toml
echo 'user default on nopass ~public:* &* +@all' > limited.acl
printf 'user default on nopass ~* &* +@all\nuser shop on >sand ~shop:* +@all\n' > open.acl
openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1 \
  -keyout node.key -out node.pem 2> /dev/null
tls=(--tls-cert node.pem --tls-key node.key)
refusal="*a cluster with a login needs peer-secret-file or peer-ca*stop all nodes*"

accepts() { beachd --check-config --bind 127.0.0.1 "$@" > /dev/null && echo accepted; }
for login in "--password-file password" "--requirepass sand" "--users-file users.toml" \
  "--aclfile limited.acl" "${tls[*]} --tls-client-ca node.pem"; do
  read -r -a flags <<< "$login"
  check "$login is refused without a secret" "$refusal<exit 2>" accepts --cluster init --insecure "${flags[@]}"
  check "a secret is enough" "*accepted" accepts --cluster init --peer-secret-file peer-secret "${flags[@]}"
  check "a standalone server needs none" "*accepted" accepts "${flags[@]}"
done
check "certificates are enough" "*accepted" \
  accepts --cluster init --password-file password "${tls[@]}" --peer-ca node.pem
check "a cluster without a login needs no secret" accepted accepts --cluster init
check "neither does one in which every client is an admin" accepted accepts --cluster init --aclfile open.acl

printf 'tls-cert = "node.pem"\ntls-key = "node.key"\n' > tls.toml
cp tls.toml beachd.toml
start_beachd log --dir db --config beachd.toml --cluster init --peer-port 0
reloads=0
for more in '' 'peer-secret-file = "peer-secret"' 'peer-ca = "node.pem"'; do
  { cat tls.toml; printf 'password-file = "password"\n%s\n' "$more"; } > beachd.toml
  kill -HUP "$server"
  await_line log reloaded $((++reloads))
  check "a reload adds no login${more:+, even with $more}" "$reloads" \
    grep -c "not reloaded.*a cluster with a login needs" log
done

[ "$failures" -eq 0 ]
