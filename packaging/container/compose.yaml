# Runs a cluster of three nodes on one machine. Clients connect to the ports 7001 to 7003 of its loopback
# address. Build the image as the Containerfile says, and then run these commands in this folder:
#
#   mkdir -m 700 secrets
#   for name in password peer-secret; do openssl rand -hex 32 > secrets/$name; done
#   chmod 644 secrets/*
#   docker compose up --detach --wait
#
# The files must be readable by the image's user. Their folder keeps other accounts out.
name: beachdb

x-environment: &environment
  BEACHD_PASSWORD_FILE: /run/secrets/password
  BEACHD_PEER_SECRET_FILE: /run/secrets/peer-secret
  BEACH_PASSWORD_FILE: /run/secrets/password
  # These variables come from the shell or from the file .env. The first one turns the archive on.
  BEACHD_ARCHIVE:
  AWS_ACCESS_KEY_ID:
  AWS_SECRET_ACCESS_KEY:
  AWS_SESSION_TOKEN:
  AWS_REGION:
  AWS_ENDPOINT_URL:

x-node: &node
  # The image is the one that you have built from the Containerfile. No registry has it.
  image: ${BEACHDB_IMAGE:-beachdb}
  pull_policy: never
  command: [--cluster, auto, --cluster-peers, "db1,db2,db3", --cluster-size, "3", --auto-rejoin, "yes"]
  restart: unless-stopped
  stop_grace_period: 1m
  secrets: [password, peer-secret]
  mem_limit: 1g
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    # A read succeeds only on a node that serves clients.
    test: [CMD, beach, --connect, "127.0.0.1:6379", count, --prefix, beachdb-healthcheck]
    interval: 5s
    timeout: 5s
    start_period: 1m

services:
  db1:
    <<: *node
    environment: {<<: *environment, BEACHD_ADVERTISE_HOST: db1}
    ports: ["127.0.0.1:7001:6379"]
    volumes: ["db1:/data"]
  db2:
    <<: *node
    environment: {<<: *environment, BEACHD_ADVERTISE_HOST: db2}
    ports: ["127.0.0.1:7002:6379"]
    volumes: ["db2:/data"]
  db3:
    <<: *node
    environment: {<<: *environment, BEACHD_ADVERTISE_HOST: db3}
    ports: ["127.0.0.1:7003:6379"]
    volumes: ["db3:/data"]

volumes:
  db1:
  db2:
  db3:

secrets:
  password: {file: secrets/password}
  peer-secret: {file: secrets/peer-secret}
