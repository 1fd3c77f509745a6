# Twenty services as teams write them for Redis or Valkey. Only the image has been changed.
# redis_image.py runs each one with Redis and then with BeachDB, and provides the files and ${PASSWORD}.
name: typical

x-image: &image {image: beachdb-redis}

services:
  bare:
    <<: *image
    healthcheck: {test: redis-cli ping || exit 1}

  append-only:
    <<: *image
    command: redis-server --appendonly yes --appendfsync everysec
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, redis-cli, ping]}

  password-flag:
    <<: *image
    command: redis-server --appendonly yes --requirepass ${PASSWORD}
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, redis-cli, -a, "${PASSWORD}", --raw, incr, ping]}

  only-flags:
    <<: *image
    command: --save 60 1 --loglevel warning
    volumes: ["./folder-of-root:/data"]
    healthcheck: {test: [CMD-SHELL, "redis-cli -h localhost ping | grep PONG"]}

  shell-variable:
    <<: *image
    command: [/bin/sh, -c, 'redis-server --requirepass "$${REDIS_PASSWORD:?}"']
    environment: {REDIS_PASSWORD: "${PASSWORD}"}
    volumes: ["data:/data"]
    healthcheck: {test: 'redis-cli --no-auth-warning -a "$$REDIS_PASSWORD" ping | grep -q PONG'}

  secret:
    <<: *image
    command: [sh, -c, 'exec docker-entrypoint.sh --requirepass "$$(cat $$REDIS_PASSWORD_FILE)"']
    environment: {REDIS_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["data:/data"]
    healthcheck: {test: "REDISCLI_AUTH=$$(cat /run/secrets/password) redis-cli ping | grep PONG"}

  config-file:
    <<: *image
    command: /usr/local/etc/redis/redis.conf
    configs: [{source: settings, target: /usr/local/etc/redis/redis.conf}]
    environment: {REDISCLI_AUTH: "${PASSWORD}"}
    volumes: ["data:/data"]
    healthcheck: {test: '[ "$$(redis-cli -p 6380 ping)" = PONG ]'}

  generated-config:
    <<: *image
    entrypoint: [sh, -c]
    command:
      - |
        echo "dir /data" > /etc/generated.conf
        echo "requirepass $$SECRET" >> /etc/generated.conf
        redis-server /etc/generated.conf --appendonly yes
    environment: {SECRET: "${PASSWORD}"}
    volumes: ["data:/data"]
    healthcheck: {test: 'redis-cli -u "redis://default:$$SECRET@127.0.0.1" ping | grep PONG'}

  bounded-cache:
    <<: *image
    command: [redis-server, --maxmemory 64mb, --maxmemory-policy allkeys-lru]
    volumes: ["data:/data"]
    healthcheck: {test: "redis-cli info memory | grep maxmemory_policy:allkeys-lru"}

  no-persistence:
    <<: *image
    command: redis-server --save "" --appendonly no
    user: "1000:1000"
    healthcheck: {test: [CMD, nc, -z, localhost, "6379"]}

  job-queue:
    <<: *image
    command: /usr/local/bin/redis-server --port 7000 --maxmemory-policy noeviction --notify-keyspace-events Ex
    working_dir: /var/lib/redis
    volumes: ["./folder-of-root:/var/lib/redis"]
    healthcheck: {test: "redis-cli -p 7000 info persistence | grep ^loading:0"}

  valkey:
    <<: *image
    command: valkey-server --save 30 1
    environment: {VALKEY_EXTRA_FLAGS: "--requirepass ${PASSWORD}", VALKEYCLI_AUTH: "${PASSWORD}"}
    volumes: ["./folder-of-alpine:/data"]
    healthcheck: {test: "valkey-cli -u valkey://localhost ping | grep PONG"}

  named-user:
    <<: *image
    user: valkey
    environment: {VALKEY_EXTRA_FLAGS: --appendonly yes}
    volumes: ["./folder-of-debian:/data"]
    healthcheck: {test: [CMD, valkey-cli, ping]}

  host-user:
    <<: *image
    command: redis-server --dir /var/lib/redis --dbfilename sessions.rdb
    user: "1000"
    volumes: ["./folder-of-host-user:/var/lib/redis"]
    healthcheck: {test: [CMD, /usr/local/bin/redis-cli, ping]}

  hardened:
    <<: *image
    command: redis-server --requirepass ${PASSWORD} --rename-command FLUSHALL ""
    user: "999:1000"
    read_only: true
    cap_drop: [ALL]
    volumes: ["./folder-of-alpine:/data"]
    healthcheck: {test: "redis-cli --pass ${PASSWORD} ping | grep PONG"}

  few-capabilities:
    <<: *image
    read_only: true
    cap_drop: [ALL]
    cap_add: [CHOWN, SETGID, SETUID]
    volumes: ["./folder-of-root:/data"]
    healthcheck: {test: [CMD, redis-cli, ping]}

  root-without-capabilities:
    <<: *image
    cap_drop: [ALL]
    volumes: ["./folder-of-root:/data"]
    healthcheck: {test: [CMD, redis-cli, ping]}

  acl-file:
    <<: *image
    command: redis-server --aclfile /etc/redis/users.acl
    configs: [{source: users, target: /etc/redis/users.acl}]
    volumes: ["data:/data"]
    healthcheck: {test: "redis-cli --user shop --pass ${PASSWORD} ping | grep PONG"}

  unix-socket:
    <<: *image
    command: redis-server --port 0 --unixsocket /run/redis/redis.sock --unixsocketperm 770
    volumes: ["data:/data", "./folder-of-debian:/run/redis"]
    healthcheck: {test: [CMD, redis-cli, -s, /run/redis/redis.sock, ping]}

  tls:
    <<: *image
    command: >
      redis-server --port 0 --tls-port 6379 --tls-auth-clients no --requirepass ${PASSWORD}
      --tls-cert-file /run/secrets/certificate --tls-key-file /run/secrets/key
    secrets: [certificate, key]
    volumes: ["data:/data"]
    healthcheck: {test: "redis-cli --tls --cacert /run/secrets/certificate -a ${PASSWORD} ping | grep PONG"}

volumes:
  data:

secrets:
  password: {file: password}
  certificate: {file: certificate}
  key: {file: key}

configs:
  settings:
    content: |
      bind 0.0.0.0
      port 6380
      dir ./
      requirepass "${PASSWORD}"
      appendonly yes
      tcp-backlog 511
      databases 16
      logfile ""
  users:
    content: |
      user default off
      user shop on >${PASSWORD} ~* &* +@all
