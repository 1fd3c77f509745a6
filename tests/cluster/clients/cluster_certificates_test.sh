#!/bin/bash
# Checks that a node refuses a certificate that its peers would refuse, and that SIGHUP renews the
# certificates and the CAs of the peer port.
# shellcheck source=tests/cluster/clients/nodes.sh
. "$(dirname "$0")/nodes.sh"

certificate() {  # NAME [OPTION...]
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" \
    -keyout "$1.key" -out "$1.pem" "${@:2}" 2> /dev/null
}
signed() {  # NAME CA HOSTS [OPTION...]
  certificate "$1" -CA "$2.pem" -CAkey "$2.key" -addext basicConstraints=CA:FALSE \
    -addext "subjectAltName=$3" "${@:4}"
}
certificate old-ca
certificate new-ca -days 20
certificate middle -CA old-ca.pem -CAkey old-ca.key

verdict() {  # NAME [OPTION...]
  { beachd --check-config --cluster join --tls-cert "$1.pem" --tls-key "$1.key" --peer-ca old-ca.pem "${@:2}" > /dev/null; } 2>&1
}
signed shop old-ca 'DNS:shop.example,DNS:*.db.example,IP:::1'
check "another host" "*shop.pem*not valid for 127.0.0.1 (it has DNS:shop.example, *IP:::1)*=IP:127.0.0.1 <exit 2>" verdict shop
for host in shop.example one.db.example ::1; do
  check "the advertised host $host" "" verdict shop --advertise-host "$host"
done
signed server old-ca IP:127.0.0.1 -addext extendedKeyUsage=serverAuth
check "a server's certificate" "*does not allow client authentication*<exit 2>" verdict server
signed client old-ca IP:127.0.0.1 -addext extendedKeyUsage=clientAuth
check "a client's certificate" "*does not allow server authentication*<exit 2>" verdict client
signed leaf middle IP:127.0.0.1
check "an incomplete chain" "*/CN=leaf from the issuer /CN=middle is not trusted*<exit 2>" verdict leaf
cat middle.pem >> leaf.pem
check "a complete chain" "" verdict leaf
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=expired \
  -addext subjectAltName=IP:127.0.0.1 -keyout expired.key 2> /dev/null |
  openssl x509 -req -copy_extensions copy -CA old-ca.pem -CAkey old-ca.key -days -1 -out expired.pem 2> /dev/null
check "an expired certificate" "*/CN=expired expired at 2* UTC: renew it <exit 2>" verdict expired

cat old-ca.pem new-ca.pem > both.pem
cli+=(--tls --cacert both.pem)
days_left() {
  curl -sS --max-time 60 --cacert both.pem "https://127.0.0.1:${http_ports[0]}/metrics" |
    awk -F '[" ]' '/^beachd_certificate_expiry_seconds/ { printf "%s=%.0f,", $2, $4 / 86400 }'
}
reload() {  # INDEX PATTERN_OF_THE_LOG
  kill -HUP "${pids[$1]}"
  await "node $1 logs: $2" grep "$2" "node$1.log"
}
signed node old-ca IP:127.0.0.1
cp old-ca.pem ca.pem
start_cluster --tls-cert node.pem --tls-key node.key --peer-ca ca.pem --election-timeout 2s
check "the time to expiry" "tls-cert=2,peer-ca=2," days_left

signed node new-ca IP:127.0.0.1 -days 10
reload 0 "not reloaded: .*is not trusted"
check "a bad reload changes nothing" "tls-cert=2,peer-ca=2," days_left

cp new-ca.pem ca.pem
for i in 0 1 2; do reload "$i" "info reloaded"; done
check "the time to expiry after a reload" "tls-cert=10,peer-ca=20," days_left
await "a link with an old certificate is closed" grep "lost the link" node0.log
await "the nodes link with the new certificates" "${cli[@]}" -e -p "${ports[1]}" SET conch spiral

# A new node needs a snapshot, which travels on a channel.
read -r -a free < <(free_ports)
beachd --dir fourth --bind 127.0.0.1 --port "${free[0]}" --http-port off --peer-port "${free[1]}" --cluster join \
  --tls-cert node.pem --tls-key node.key --peer-ca ca.pem --election-timeout 2s 2> node3.log \
  --cluster-peers "$(sed -nE 's/.*linked to node .* at //p' node[01].log | paste -s -d ,)" &
await "a node that trusts only the new CA joins" "${cli[@]}" -e -p "${free[0]}" GET conch
check "the new node has the data" spiral "${cli[@]}" -p "${free[0]}" GET conch

[ "$failures" -eq 0 ]
