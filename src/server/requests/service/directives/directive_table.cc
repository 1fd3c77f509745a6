#include "service/directives/directive_table.h"

#include <string>

#include "protocol/words.h"

namespace beachdb::service {
namespace directive_rows {
namespace {

using enum DirectiveSpec::Class;
using enum DirectiveSpec::Flag;
using enum DirectiveSpec::Form;

constexpr DirectiveSpec Honoured(std::string_view name, DirectiveSpec::Form form,
                                 const char* option, std::string_view note = {}) {
  return {name, kHonoured, form, option, nullptr, note};
}
constexpr DirectiveSpec WithPassword(std::string_view name, DirectiveSpec::Form form,
                                     std::string_view note) {
  return {name, kHonoured, form, nullptr, nullptr, note, kSecret};
}
// The option describes the files of the predecessor, while CONFIG GET must describe this server.
constexpr DirectiveSpec ForFirstLoad(const char* name, const char* value, std::string_view note) {
  return {name, kHonoured, kWord, name, value, note, kFixedValue};
}
constexpr DirectiveSpec Refused(std::string_view name, const char* accepted,
                                std::string_view note) {
  return {name, kRefused, kWords, nullptr, accepted, note, kFixedValue};
}
constexpr DirectiveSpec IgnoredAs(std::string_view name, DirectiveSpec::Form form,
                                  const char* value, unsigned flags, std::string_view note) {
  return {name, kIgnored, form, nullptr, value, note, flags};
}
constexpr DirectiveSpec Ignored(std::string_view name, const char* value, std::string_view note) {
  return IgnoredAs(name, kWord, value, 0, note);
}
constexpr DirectiveSpec WithAlias(std::string_view alias, DirectiveSpec spec) {
  spec.alias = alias;
  return spec;
}

constexpr std::string_view kAboutCredentials =
    "The server never logs in to another Redis with them.";
constexpr std::string_view kAboutModules =
    "The server has no modules, and its own JSON, search and Bloom filters have no options.";
constexpr std::string_view kAboutFiles = "They tune Redis's snapshots and append-only files.";
constexpr std::string_view kAboutReplicas =
    "They tune Redis's replication. The option `cluster` has its own.";
constexpr std::string_view kAboutCluster = "They tune Redis Cluster.";
constexpr std::string_view kAboutEncodings =
    "They tune Redis's data structures. See the options `inline-elements` and `inline-size`.";
constexpr std::string_view kAboutMemory =
    "They tune how Redis frees memory, and how it finds keys to expire or evict.";
constexpr std::string_view kAboutThreads =
    "They tune Redis's threads. See the options `reactors` and `read-threads`.";
constexpr std::string_view kAboutSockets = "They tune Redis's connections.";
constexpr std::string_view kAboutScripts = "Scripts have only one mode.";
constexpr std::string_view kAboutDiagnostics =
    "They control how Redis describes, measures and debugs itself.";

// Run `make reference` after changing the table.
// clang-format off
constexpr DirectiveSpec kRows[] = {
    Honoured("include", kWord, nullptr,
        "Reads another file at this place. A pattern such as `conf.d/*.conf` reads its matches "
        "in the order of their names."),
    Honoured("dir", kWord, "dir", "The database is in a folder of this directory."),
    Honoured("bind", kWords, "bind",
        "`*` and `::*` stand for all addresses, and a leading `-` makes an address optional."),
    Honoured("port", kPort, "port", "The value 0 closes the port."),
    Honoured("unixsocket", kPath, nullptr, "Listens on this Unix socket too."),
    Honoured("unixsocketperm", kWord, nullptr, "Sets the permissions of the socket, in octal."),
    Honoured("protected-mode", kWord, nullptr,
        "With `no`, other hosts may connect although no password is set."),
    WithPassword("requirepass", kWord,
        "Sets the password of the user `default`. An empty value sets none."),
    WithPassword("user", kWords,
        "Defines a user. A rule that the server cannot enforce is refused."),
    Honoured("aclfile", kPath, nullptr, "Reads the users from this file."),
    Honoured("acl-pubsub-default", kWord, nullptr,
        "Selects the channels of a user whose rules name none."),
    Honoured("rename-command", kWords, nullptr,
        "Disables a command, and similar `BEACH.*` commands, if the new name is empty. Any other "
        "name is refused."),
    Honoured("enable-debug-command", kWord, nullptr,
        "The server never allows more than this value does."),
    Honoured("enable-module-command", kWord, nullptr,
        "The server never allows more than this value does."),
    Honoured("enable-protected-configs", kWord, nullptr,
        "The server never allows more than this value does."),
    Honoured("tls-port", kWord, nullptr, "Accepts TLS connections on this port."),
    Honoured("tls-cert-file", kPath, nullptr, "Names the server's certificate."),
    Honoured("tls-key-file", kPath, nullptr, "Names the server's private key."),
    WithPassword("tls-key-file-pass", kWord, "Decrypts the private key."),
    Honoured("tls-ca-cert-file", kPath, nullptr,
        "Names the CAs that sign the certificates of clients."),
    Honoured("tls-auth-clients", kWord, nullptr,
        "Selects whether a client needs a certificate."),
    Honoured("tls-auth-clients-user", kWord, nullptr,
        "Selects whether a client's certificate names its user."),
    Honoured("tls-protocols", kWord, nullptr, "Limits the versions of TLS."),
    Honoured("tls-ciphers", kWord, nullptr, "Limits the ciphers of TLS 1.2."),
    Honoured("tls-ciphersuites", kWord, nullptr, "Limits the ciphers of TLS 1.3."),
    Honoured("tls-prefer-server-ciphers", kWord, nullptr,
        "Selects whether the server's order of ciphers counts."),
    Honoured("daemonize", kWord, "daemonize"),
    Honoured("supervised", kWord, "supervised"),
    Honoured("pidfile", kPath, "pid-file"),
    Honoured("logfile", kPath, "log-file"),
    Honoured("loglevel", kLogLevel, "log-level",
        "`verbose` and `notice` mean `info`, and `nothing` means `error`."),
    Honoured("log-format", kLogFormat, "log-format", "`legacy` and `logfmt` mean `text`."),
    Honoured("hide-user-data-from-log", kWord, "hide-user-data-from-log"),
    Honoured("timeout", kSeconds, "idle-timeout", "The unit is seconds."),
    Honoured("maxclients", kWord, "max-connections"),
    Honoured("proto-max-bulk-len", kSize, "max-value-size",
        "It also raises `max-request-size` if that is too low for such a value."),
    Honoured("client-query-buffer-limit", kSize, "max-request-size",
        "The limit also applies to transactions and replies."),
    WithAlias("commandlog-execution-slower-than",
        Honoured("slowlog-log-slower-than", kMicros, "slow-request",
        "The unit is microseconds, and -1 records nothing.")),
    Honoured("maxmemory", kSize, "maxmemory",
        "It limits the stored size of the keys that may be evicted. The option `memory` limits "
        "RAM."),
    Honoured("maxmemory-policy", kWord, "maxmemory-policy"),
    Honoured("notify-keyspace-events", kWord, "notify-keyspace-events"),
    Honoured("tracking-table-max-keys", kWord, "tracking-table-max-keys"),
    Honoured("stream-idmp-duration", kWord, "stream-idmp-duration"),
    Honoured("stream-idmp-maxsize", kWord, "stream-idmp-maxsize"),
    ForFirstLoad("appendonly", "yes",
        "It selects the files that a start loads and a save replaces. Writes are always durable."),
    Honoured("dbfilename", kWord, "dbfilename"),
    Honoured("save", kWords, nullptr,
        "Writes `dbfilename` at these points, within a twentieth of the time, and at a graceful "
        "stop. An empty value turns both off. Writes are durable with any value."),
    Honoured("appendfilename", kWord, "appendfilename"),
    Honoured("appenddirname", kWord, "appenddirname"),
    Honoured("aof-load-truncated", kWord, "aof-load-truncated"),
    Honoured("aof-load-corrupt-tail-max-size", kSize, "aof-load-corrupt-tail-max-size"),

    WithAlias("slaveof", Refused("replicaof", "",
        "The server cannot be a replica of Redis. Copy a running Redis with `beach follow`, or "
        "replicate with the option `cluster`.")),
    Refused("cluster-enabled", "no",
        "The server cannot join a Redis Cluster. Use the options `cluster` and "
        "`redis-cluster-mode` to serve its clients."),
    Refused("sentinel", nullptr,
        "A cluster fails over without Sentinel processes. Use the options `cluster` and "
        "`sentinel-port` to serve Sentinel's clients."),
    Refused("loadmodule", nullptr,
        "The server cannot load modules. JSON, search and Bloom filters are built in, so remove "
        "their directives. Remove any other if no client uses its module."),
    Refused("tls-ca-cert-dir", "",
        "The server reads no directory of certificates. Concatenate them into one file, and "
        "name it in `tls-ca-cert-file`."),
    Refused("unixsocketgroup", "",
        "The socket belongs to the server's group. Run the server in the group that you need."),
    Refused("socket-mark-id", "0",
        "The server does not mark its sockets. Let the firewall match its port or its user."),
    Refused("rdma-port", "0", "The server has no RDMA. Let the clients use `port`."),
    Refused("gopher-enabled", "no", "The server has no Gopher protocol. Remove the directive."),
    Refused("preload-file", "",
        "The server loads only the files in `dir`. Copy the backup there, and name it with "
        "`dbfilename` or `appenddirname`."),
    Refused("import-mode", "no",
        "The server cannot suspend expiry for an import. Use `beach load` or `beach follow`."),

    IgnoredAs("databases", kDatabaseCount, "16", kFixedValue,
        "There are always 16 databases, and a larger number is refused."),
    IgnoredAs("appendfsync", kWord, "always", kFixedValue,
        "Every write is synced before its reply."),
    IgnoredAs("stop-writes-on-bgsave-error", kWord, "no", kFixedValue,
        "A failed save never stops writes, because they do not depend on it."),
    IgnoredAs("no-appendfsync-on-rewrite", kWord, "no", kFixedValue, "Syncs never pause."),
    WithAlias("min-slaves-to-write",
        IgnoredAs("min-replicas-to-write", kWord, "0", kFixedValue | kWarns,
        "With the option `cluster`, a write always waits for a majority. A standalone server has "
        "no replica, so it refuses a value above 0 unless `min-replicas-max-lag` is 0.")),
    WithAlias("slave-read-only", IgnoredAs("replica-read-only", kWord, "yes", kFixedValue,
        "Only the leader of a cluster applies writes by itself.")),
    IgnoredAs("tls-replication", kWord, "no", kFixedValue,
        "With `yes`, a cluster needs `peer-ca`, which encrypts the traffic between nodes."),
    IgnoredAs("tls-cluster", kWord, "no", kFixedValue,
        "With `yes`, a cluster needs `peer-ca`, which encrypts the traffic between nodes."),
    IgnoredAs("tls-auto-reload-interval", kWord, "0", kFixedValue | kWarns,
        "Send SIGHUP to reload the certificates."),
    IgnoredAs("syslog-enabled", kWord, "no", kFixedValue | kWarns,
        "The server does not write to syslog. Use `logfile`, or let systemd collect the log."),
    IgnoredAs("locale-collate", kWord, "", kFixedValue | kWarns,
        "`SORT` and scripts always compare strings by their bytes."),
    WithAlias("commandlog-slow-execution-max-len",
        IgnoredAs("slowlog-max-len", kWord, "128", kFixedValue,
        "These logs always keep 128 entries.")),
    IgnoredAs("acllog-max-len", kWord, "128", kFixedValue,
        "These logs always keep 128 entries."),
    IgnoredAs("tcp-keepalive", kWord, "300", kFixedValue,
        "Keepalive probes always start after 300 seconds."),
    WithAlias("lua-time-limit", IgnoredAs("busy-reply-threshold", kWord, "5000", kWarns,
        "Redis lets a script continue after this time. The option `script-time` ends it and "
        "undoes its writes.")),
    IgnoredAs("client-output-buffer-limit", kWords, "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", 0,
        "The option `connection-window` limits unread replies."),
    IgnoredAs("maxmemory-clients", kWord, "0", 0,
        "The option `client-memory` limits the memory of all clients."),
    IgnoredAs("availability-zone", kWord, "", 0,
        "The option `zone` names the failure domain of a node."),

    WithAlias("primaryauth",
        IgnoredAs("masterauth", kWord, nullptr, kSecret, kAboutCredentials)),
    WithAlias("primaryuser",
        IgnoredAs("masteruser", kWord, nullptr, kSecret, kAboutCredentials)),
    IgnoredAs("tls-client-cert-file", kWord, nullptr, kSecret, kAboutCredentials),
    IgnoredAs("tls-client-key-file", kWord, nullptr, kSecret, kAboutCredentials),
    IgnoredAs("tls-client-key-file-pass", kWord, nullptr, kSecret, kAboutCredentials),

    IgnoredAs("bf-*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("bf.*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("cf-*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("json.*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("lua.*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("search-*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("search.*", kWords, nullptr, 0, kAboutModules),
    IgnoredAs("ts-*", kWords, nullptr, 0, kAboutModules),
    Ignored("vset-force-single-threaded-execution", "no", kAboutModules),

    Ignored("aof-disable-auto-gc", "no", kAboutFiles),
    Ignored("aof-rewrite-incremental-fsync", "yes", kAboutFiles),
    Ignored("aof-timestamp-enabled", "no", kAboutFiles),
    Ignored("aof-use-rdb-preamble", "yes", kAboutFiles),
    Ignored("auto-aof-rewrite-min-size", "67108864", kAboutFiles),
    Ignored("auto-aof-rewrite-percentage", "100", kAboutFiles),
    Ignored("backup-sealed-ttl", "0", kAboutFiles),
    Ignored("backupdirname", "backupdir", kAboutFiles),
    Ignored("key-load-delay", "0", kAboutFiles),
    Ignored("loading-process-events-interval-bytes", "524288", kAboutFiles),
    Ignored("rdb-del-sync-files", "no", kAboutFiles),
    Ignored("rdb-key-save-delay", "0", kAboutFiles),
    Ignored("rdb-save-incremental-fsync", "yes", kAboutFiles),
    Ignored("rdb-version-check", "strict", kAboutFiles),
    Ignored("rdbchecksum", "yes", kAboutFiles),
    Ignored("rdbcompression", "yes", kAboutFiles),
    Ignored("sanitize-dump-payload", "no", kAboutFiles),
    IgnoredAs("shutdown-on-sigint", kWords, "default", 0, kAboutFiles),
    IgnoredAs("shutdown-on-sigterm", kWords, "default", 0, kAboutFiles),

    Ignored("dual-channel-replication-enabled", "no", kAboutReplicas),
    WithAlias("min-slaves-max-lag", Ignored("min-replicas-max-lag", "10", kAboutReplicas)),
    Ignored("propagation-error-behavior", "ignore", kAboutReplicas),
    Ignored("repl-backlog-size", "1048576", kAboutReplicas),
    Ignored("repl-backlog-ttl", "3600", kAboutReplicas),
    Ignored("repl-disable-tcp-nodelay", "no", kAboutReplicas),
    Ignored("repl-diskless-load", "disabled", kAboutReplicas),
    Ignored("repl-diskless-sync", "yes", kAboutReplicas),
    Ignored("repl-diskless-sync-delay", "5", kAboutReplicas),
    Ignored("repl-diskless-sync-max-replicas", "0", kAboutReplicas),
    Ignored("repl-mptcp", "no", kAboutReplicas),
    WithAlias("repl-ping-slave-period",
        Ignored("repl-ping-replica-period", "10", kAboutReplicas)),
    Ignored("repl-rdb-channel", "yes", kAboutReplicas),
    Ignored("repl-timeout", "60", kAboutReplicas),
    WithAlias("slave-announce-ip", Ignored("replica-announce-ip", "", kAboutReplicas)),
    WithAlias("slave-announce-port", Ignored("replica-announce-port", "0", kAboutReplicas)),
    Ignored("replica-announced", "yes", kAboutReplicas),
    Ignored("replica-full-sync-buffer-limit", "0", kAboutReplicas),
    Ignored("replica-ignore-disk-write-errors", "no", kAboutReplicas),
    WithAlias("slave-ignore-maxmemory",
        Ignored("replica-ignore-maxmemory", "yes", kAboutReplicas)),
    WithAlias("slave-lazy-flush", Ignored("replica-lazy-flush", "no", kAboutReplicas)),
    WithAlias("slave-priority", Ignored("replica-priority", "100", kAboutReplicas)),
    WithAlias("slave-serve-stale-data",
        Ignored("replica-serve-stale-data", "yes", kAboutReplicas)),
    Ignored("shutdown-timeout", "10", kAboutReplicas),
    IgnoredAs("tls-expected-peer-name", kWords, "", 0, kAboutReplicas),

    Ignored("cluster-allow-pubsubshard-when-down", "yes", kAboutCluster),
    Ignored("cluster-allow-reads-when-down", "no", kAboutCluster),
    Ignored("cluster-allow-replica-migration", "yes", kAboutCluster),
    Ignored("cluster-announce-bus-port", "0", kAboutCluster),
    Ignored("cluster-announce-client-ipv4", "", kAboutCluster),
    Ignored("cluster-announce-client-ipv6", "", kAboutCluster),
    Ignored("cluster-announce-client-port", "0", kAboutCluster),
    Ignored("cluster-announce-client-tls-port", "0", kAboutCluster),
    Ignored("cluster-announce-hostname", "", kAboutCluster),
    Ignored("cluster-announce-human-nodename", "", kAboutCluster),
    Ignored("cluster-announce-ip", "", kAboutCluster),
    Ignored("cluster-announce-port", "0", kAboutCluster),
    Ignored("cluster-announce-tls-port", "0", kAboutCluster),
    Ignored("cluster-blacklist-ttl", "60", kAboutCluster),
    Ignored("cluster-compatibility-sample-ratio", "0", kAboutCluster),
    Ignored("cluster-config-file", "nodes.conf", kAboutCluster),
    Ignored("cluster-config-save-behavior", "sync", kAboutCluster),
    Ignored("cluster-databases", "1", kAboutCluster),
    Ignored("cluster-link-sendbuf-limit", "0", kAboutCluster),
    Ignored("cluster-manual-failover-timeout", "5000", kAboutCluster),
    Ignored("cluster-message-gossip-perc", "10", kAboutCluster),
    Ignored("cluster-migration-barrier", "1", kAboutCluster),
    Ignored("cluster-node-timeout", "15000", kAboutCluster),
    Ignored("cluster-ping-interval", "0", kAboutCluster),
    Ignored("cluster-port", "0", kAboutCluster),
    Ignored("cluster-preferred-endpoint-type", "ip", kAboutCluster),
    WithAlias("cluster-slave-no-failover",
        Ignored("cluster-replica-no-failover", "no", kAboutCluster)),
    WithAlias("cluster-slave-validity-factor",
        Ignored("cluster-replica-validity-factor", "10", kAboutCluster)),
    Ignored("cluster-require-full-coverage", "yes", kAboutCluster),
    Ignored("cluster-slot-migration-handoff-max-lag-bytes", "1048576", kAboutCluster),
    Ignored("cluster-slot-migration-log-max-len", "1000", kAboutCluster),
    Ignored("cluster-slot-migration-max-archived-tasks", "32", kAboutCluster),
    Ignored("cluster-slot-migration-sync-buffer-drain-timeout", "60000", kAboutCluster),
    Ignored("cluster-slot-migration-write-pause-timeout", "10000", kAboutCluster),
    IgnoredAs("cluster-slot-stats-enabled", kWords, "no", 0, kAboutCluster),
    Ignored("slot-migration-max-failover-repl-bytes", "0", kAboutCluster),

    Ignored("activerehashing", "yes", kAboutEncodings),
    Ignored("array-slice-size", "4096", kAboutEncodings),
    Ignored("array-sparse-kmax", "10", kAboutEncodings),
    Ignored("array-sparse-kmin", "5", kAboutEncodings),
    WithAlias("hash-max-ziplist-entries",
        Ignored("hash-max-listpack-entries", "512", kAboutEncodings)),
    WithAlias("hash-max-ziplist-value",
        Ignored("hash-max-listpack-value", "64", kAboutEncodings)),
    Ignored("hash-max-template-entries", "0", kAboutEncodings),
    Ignored("hash-min-template-entries", "0", kAboutEncodings),
    Ignored("hash-rdb-load-max-template-entries", "0", kAboutEncodings),
    Ignored("hash-rdb-load-min-template-entries", "0", kAboutEncodings),
    Ignored("hash-rdb-load-template-disassembly-threshold", "0", kAboutEncodings),
    IgnoredAs("hash-seed", kWord, nullptr, kSecret, kAboutEncodings),
    Ignored("hll-sparse-max-bytes", "3000", kAboutEncodings),
    Ignored("list-compress-depth", "0", kAboutEncodings),
    WithAlias("list-max-ziplist-size", Ignored("list-max-listpack-size", "-2", kAboutEncodings)),
    Ignored("list-max-ziplist-entries", "512", kAboutEncodings),
    Ignored("list-max-ziplist-value", "64", kAboutEncodings),
    Ignored("set-max-intset-entries", "512", kAboutEncodings),
    Ignored("set-max-listpack-entries", "128", kAboutEncodings),
    Ignored("set-max-listpack-value", "64", kAboutEncodings),
    Ignored("stream-node-max-bytes", "4096", kAboutEncodings),
    Ignored("stream-node-max-entries", "100", kAboutEncodings),
    WithAlias("zset-max-ziplist-entries",
        Ignored("zset-max-listpack-entries", "128", kAboutEncodings)),
    WithAlias("zset-max-ziplist-value",
        Ignored("zset-max-listpack-value", "64", kAboutEncodings)),

    Ignored("active-defrag-cycle-max", "25", kAboutMemory),
    Ignored("active-defrag-cycle-min", "1", kAboutMemory),
    Ignored("active-defrag-cycle-us", "500", kAboutMemory),
    Ignored("active-defrag-ignore-bytes", "104857600", kAboutMemory),
    Ignored("active-defrag-max-scan-fields", "1000", kAboutMemory),
    Ignored("active-defrag-threshold-lower", "10", kAboutMemory),
    Ignored("active-defrag-threshold-upper", "100", kAboutMemory),
    Ignored("active-expire-effort", "1", kAboutMemory),
    Ignored("activedefrag", "no", kAboutMemory),
    Ignored("disable-thp", "yes", kAboutMemory),
    Ignored("dynamic-hz", "yes", kAboutMemory),
    Ignored("hz", "10", kAboutMemory),
    Ignored("jemalloc-bg-thread", "yes", kAboutMemory),
    Ignored("lazyexpire-nested-arbitrary-keys", "yes", kAboutMemory),
    Ignored("lazyfree-lazy-eviction", "no", kAboutMemory),
    Ignored("lazyfree-lazy-expire", "no", kAboutMemory),
    Ignored("lazyfree-lazy-server-del", "no", kAboutMemory),
    Ignored("lazyfree-lazy-user-del", "no", kAboutMemory),
    Ignored("lazyfree-lazy-user-flush", "no", kAboutMemory),
    Ignored("lfu-decay-time", "1", kAboutMemory),
    Ignored("lfu-log-factor", "10", kAboutMemory),
    Ignored("maxmemory-eviction-tenacity", "10", kAboutMemory),
    Ignored("maxmemory-samples", "5", kAboutMemory),
    Ignored("oom-score-adj", "no", kAboutMemory),
    IgnoredAs("oom-score-adj-values", kWords, "0 200 800", 0, kAboutMemory),

    WithAlias("aof_rewrite_cpulist", Ignored("aof-rewrite-cpulist", "", kAboutThreads)),
    WithAlias("bgsave_cpulist", Ignored("bgsave-cpulist", "", kAboutThreads)),
    WithAlias("bio_cpulist", Ignored("bio-cpulist", "", kAboutThreads)),
    Ignored("events-per-io-thread", "2", kAboutThreads),
    Ignored("io-threads", "1", kAboutThreads),
    Ignored("io-threads-always-active", "no", kAboutThreads),
    Ignored("io-threads-do-reads", "no", kAboutThreads),
    Ignored("lookahead", "16", kAboutThreads),
    Ignored("min-io-threads-avoid-copy-reply", "7", kAboutThreads),
    Ignored("min-string-size-avoid-copy-reply", "16384", kAboutThreads),
    Ignored("min-string-size-avoid-copy-reply-threaded", "65536", kAboutThreads),
    Ignored("prefetch-batch-max-size", "16", kAboutThreads),
    WithAlias("server_cpulist", Ignored("server-cpulist", "", kAboutThreads)),

    Ignored("bind-source-addr", "", kAboutSockets),
    Ignored("max-new-connections-per-cycle", "10", kAboutSockets),
    Ignored("max-new-tls-connections-per-cycle", "1", kAboutSockets),
    Ignored("mptcp", "no", kAboutSockets),
    IgnoredAs("rdma-bind", kWords, "", 0, kAboutSockets),
    Ignored("rdma-completion-vector", "-1", kAboutSockets),
    Ignored("rdma-rx-size", "1048576", kAboutSockets),
    Ignored("tcp-backlog", "511", kAboutSockets),
    Ignored("tls-dh-params-file", "", kAboutSockets),
    Ignored("tls-session-cache-size", "20480", kAboutSockets),
    Ignored("tls-session-cache-timeout", "300", kAboutSockets),
    Ignored("tls-session-caching", "yes", kAboutSockets),

    WithAlias("lua-enable-deprecated-api",
        Ignored("lua-enable-insecure-api", "no", kAboutScripts)),
    Ignored("lua-replicate-commands", "yes", kAboutScripts),

    Ignored("always-show-logo", "no", kAboutDiagnostics),
    Ignored("commandlog-large-reply-max-len", "128", kAboutDiagnostics),
    Ignored("commandlog-large-request-max-len", "128", kAboutDiagnostics),
    Ignored("commandlog-reply-larger-than", "1048576", kAboutDiagnostics),
    Ignored("commandlog-request-larger-than", "1048576", kAboutDiagnostics),
    Ignored("crash-log-enabled", "yes", kAboutDiagnostics),
    Ignored("crash-memcheck-enabled", "yes", kAboutDiagnostics),
    Ignored("debug-context", "", kAboutDiagnostics),
    Ignored("enable-debug-assert", "no", kAboutDiagnostics),
    Ignored("extended-redis-compatibility", "no", kAboutDiagnostics),
    Ignored("ignore-warnings", "", kAboutDiagnostics),
    Ignored("key-memory-histograms", "no", kAboutDiagnostics),
    Ignored("latency-monitor-threshold", "0", kAboutDiagnostics),
    Ignored("latency-tracking", "yes", kAboutDiagnostics),
    IgnoredAs("latency-tracking-info-percentiles", kWords, "50 99 99.9", 0, kAboutDiagnostics),
    Ignored("log-timestamp-format", "legacy", kAboutDiagnostics),
    Ignored("proc-title-template", "{title} {listen-addr} {server-mode}", kAboutDiagnostics),
    Ignored("set-proc-title", "yes", kAboutDiagnostics),
    Ignored("slowlog-entry-max-argc", "32", kAboutDiagnostics),
    Ignored("slowlog-entry-max-string-len", "128", kAboutDiagnostics),
    Ignored("syslog-facility", "local0", kAboutDiagnostics),
    Ignored("syslog-ident", "redis", kAboutDiagnostics),
    Ignored("use-exit-on-panic", "no", kAboutDiagnostics),
    Ignored("watchdog-period", "0", kAboutDiagnostics),
};
// clang-format on

}  // namespace
}  // namespace directive_rows

std::span<const DirectiveSpec> AllDirectives() { return directive_rows::kRows; }

const DirectiveSpec* FindDirective(std::string_view name) {
  if (name.empty()) return nullptr;
  const std::string lower = protocol::Lower(name);
  for (const DirectiveSpec& spec : AllDirectives()) {
    if (lower == spec.name || lower == spec.alias) return &spec;
    if (spec.name.ends_with('*') && lower.starts_with(spec.name.substr(0, spec.name.size() - 1)))
      return &spec;
  }
  return nullptr;
}

}  // namespace beachdb::service
