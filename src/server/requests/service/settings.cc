#include "service/settings.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "protocol/words.h"
#include "service/directives/directive_table.h"
#include "service/eviction/eviction_options.h"
#include "service/jobs/job_options.h"
#include "service/notify/key_events.h"
#include "service/status/relaxed_atomic.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

using Type = Setting::Type;
using enum Setting::Changes;

constexpr std::uint64_t kKiB = 1u << 10, kMiB = 1u << 20, kGiB = 1u << 30, kTiB = kGiB << 10;
constexpr std::uint64_t kHour = 3600 * kSecond, kDay = 24 * kHour;
constexpr std::uint64_t kLongDurationMax = 3650 * kDay;

constexpr Setting Text(const char* name, const char* form, std::string Settings::*text,
                       Setting::Changes changes, const char* help) {
  return {name, form, Type::kText, changes, text, nullptr, 0, 0, help};
}
constexpr Setting Choice(const char* name, const char* words, RelaxedAtomic Settings::*number,
                         Setting::Changes changes, const char* help) {
  return {name, words, Type::kChoice, changes, nullptr, number, 0, kForever, help};
}
constexpr Setting Port(const char* name, RelaxedAtomic Settings::*number, const char* help) {
  return {name, "PORT", Type::kPort, kAtStart, nullptr, number, 0, kPortOff, help};
}
constexpr Setting Count(const char* name, RelaxedAtomic Settings::*number, std::uint64_t min,
                        std::uint64_t max, Setting::Changes changes, const char* help) {
  return {name, "N", Type::kCount, changes, nullptr, number, min, max, help};
}
constexpr Setting Size(const char* name, RelaxedAtomic Settings::*number, std::uint64_t min,
                       std::uint64_t max, Setting::Changes changes, const char* help) {
  return {name, "SIZE", Type::kSize, changes, nullptr, number, min, max, help};
}
constexpr Setting Duration(const char* name, RelaxedAtomic Settings::*number, std::uint64_t min,
                           const char* help, Setting::Changes changes = kAnyTime) {
  return {name, "TIME", Type::kDuration, changes, nullptr, number, min, 1000 * kHour, help};
}
// Only these durations are printed in days.
constexpr Setting LongDuration(const char* name, RelaxedAtomic Settings::*number, std::uint64_t min,
                               const char* help) {
  return {name, "TIME", Type::kDuration, kAnyTime, nullptr, number, min, kLongDurationMax, help};
}

// The table of all options. Their defaults are in struct Settings. Run `make reference` after
// changing either, to update docs/reference/options.md.
// clang-format off
constexpr Setting kSettings[] = {
    Text("dir", "DIR", &Settings::dir, kAtStart,
         "Directory of the database. The server creates it if it does not exist."),
    Text("bind", "HOSTS", &Settings::bind, kAtStart,
         "Host names or IP addresses to listen on, separated by commas."),
    Port("port", &Settings::port,
         "TCP port for Redis clients and the native protocol. Use 0 to pick a free port, or off "
         "to serve them only on unix-socket."),
    Port("http-port", &Settings::http_port,
         "TCP port for HTTP, which serves health probes, metrics and read-only JSON. Use 0 to "
         "pick a free port, or off to disable HTTP."),
    Text("unix-socket", "PATH", &Settings::unix_socket, kAtStart,
         "Path of a Unix socket to listen on in addition to the TCP port. Only the socket's "
         "owner and group can connect, and it never uses TLS."),
    Choice("insecure", "no|yes", &Settings::insecure, kAtStart,
           "Allows the server to listen on addresses other than loopback without authentication. "
           "Anyone who can connect can then read and delete all data."),
    Text("password-hash", "HASH", &Settings::password_hash, kByReload,
         "Password hash of the user 'default', who is an admin. Create the hash with beachd "
         "--hash-password."),
    Text("password-file", "FILE", &Settings::password_file, kByReload,
         "File whose only line is the password of the user 'default', such as a secret of "
         "Kubernetes or Compose. Use it instead of password-hash."),
    Text("users-file", "FILE", &Settings::users_file, kByReload,
         "TOML file that defines users and their access control lists (ACLs): the key prefixes "
         "that each user may read and write."),
    Text("tls-cert", "FILE", &Settings::tls_cert, kByReload,
         "PEM file with the server's certificate and its chain. When this option is set, both "
         "TCP ports accept only TLS connections."),
    Text("tls-key", "FILE", &Settings::tls_key, kByReload,
         "PEM file with the private key of the server's certificate."),
    Text("tls-client-ca", "FILE", &Settings::tls_client_ca, kByReload,
         "PEM file with CA certificates for mutual TLS. When this option is set, each client "
         "must present a certificate that one of these CAs has signed."),
    Port("plain-port", &Settings::plain_port,
         "Second TCP port for clients, which has no TLS although tls-cert is set. It lets clients "
         "move to TLS one at a time."),
    Choice("cluster", "off|init|join|auto", &Settings::cluster, kAtStart,
           "Runs the server as a node of a cluster. With auto, the node joins the cluster of "
           "cluster-peers, or forms one with them when all are present. With init, it starts a new "
           "cluster and keeps its data. With join, an empty directory only joins. A directory that "
           "is already a member's accepts all three values."),
    Text("cluster-peers", "ADDRESSES", &Settings::cluster_peers, kAtStart,
         "Peer addresses (host:port) of other nodes, separated by commas. A node uses them to join "
         "a cluster, and to find the members again if their addresses have changed. It tries every "
         "IP address of a name."),
    Count("cluster-size", &Settings::cluster_size, 1, 32, kAtStart,
          "Number of nodes that --cluster auto expects. A new cluster forms only when that many "
          "are present, and a new node replaces the silent members once that many are alive. "
          "Only a cluster that is already sharded can grow beyond 15 nodes."),
    Choice("auto-rejoin", "no|yes", &Settings::auto_rejoin, kAtStart,
           "Lets a damaged node set its data aside and join its cluster again, once the other "
           "members have a quorum without it. A running node exits for that, so it needs a "
           "supervisor that restarts it."),
    Port("peer-port", &Settings::peer_port,
         "TCP port for the other nodes of a cluster. A standalone server does not open it."),
    Text("advertise-host", "HOST", &Settings::advertise_host, kAtStart,
         "Host name or IP address at which other nodes and clients reach this node. The default is "
         "the first host of bind, and the option is required if that is a wildcard address."),
    Text("peer-secret-file", "FILE", &Settings::peer_secret_file, kAtStart,
         "File with a secret of at least 16 bytes that all nodes of the cluster share. The nodes "
         "use it to authenticate each other and to encrypt their traffic. A cluster with a login "
         "needs this option or peer-ca."),
    Text("peer-ca", "FILE", &Settings::peer_ca, kByReload,
         "PEM file with CA certificates for mutual TLS between nodes. Each node presents tls-cert, "
         "which one of these CAs must have signed for its advertise-host, and for both server and "
         "client authentication. Setting or removing this option needs a restart."),
    Duration("election-timeout", &Settings::election_timeout, 30 * kMillisecond,
             "Minimum time without a message from the leader after which a node starts an "
             "election. Use at least ten times the round-trip time between the nodes.",
             kAtStart),
    Size("raft-log-size", &Settings::raft_log_size, 64 * kKiB, kTiB, kAtStart,
         "Size up to which a node keeps its Raft log for a member that is behind. A member that "
         "is further behind fetches a snapshot."),
    Size("snapshot-rate", &Settings::snapshot_rate, 64 * kKiB, kTiB, kAnyTime,
         "Maximum number of bytes per second that a node sends in snapshots."),
    Port("sentinel-port", &Settings::sentinel_port,
         "TCP port on which a node of a cluster answers clients that use Redis Sentinel to find "
         "the leader. The usual port is 26379."),
    Text("sentinel-master-name", "NAME", &Settings::sentinel_master_name, kAtStart,
         "Master name under which Sentinel clients find this cluster."),
    Text("sentinel-password-hash", "HASH", &Settings::sentinel_password_hash, kByReload,
         "Password hash for sentinel-port. Without it, that port needs no password."),
    Choice("redis-cluster-mode", "no|yes", &Settings::redis_cluster_mode, kAtStart,
           "Makes a node of a cluster answer clients of Redis Cluster, as one shard that has all "
           "slots."),
    Port("redis-cluster-port", &Settings::redis_cluster_port,
         "TCP port on which a node of a sharded cluster lets clients of Redis Cluster send each "
         "command directly to the leader of its slot."),
    Text("zone", "NAME", &Settings::zone, kAtStart,
         "Name of the node's failure domain, such as a rack or an availability zone. A sharded "
         "cluster spreads the replicas of each shard over as many zones as possible."),
    Size("shard-size", &Settings::shard_size, 64 * kKiB, 16 * kTiB, kAnyTime,
         "Size above which a sharded cluster splits a shard. Give all nodes the same value, "
         "because that of the root's leader counts."),
    Duration("replace-after", &Settings::replace_after, kSecond,
             "Time after which a sharded cluster replaces a replica that does not work. Give all "
             "nodes the same value, because that of the root's leader counts."),
    Choice("pipeline-order", "connection|slot", &Settings::pipeline_order, kAnyTime,
           "Order in which a sharded cluster runs the pipelined commands of a new connection. "
           "With slot, only commands of the same slot keep their order, which is faster. A client "
           "can choose its own with BEACH.ORDER."),
    Text("archive", "URL", &Settings::archive, kAtStart,
         "Keeps a continuous backup at this address, which is s3://bucket/prefix, gs://bucket/prefix or a directory. "
         "All nodes of a cluster need the same value."),
    Text("archive-key-file", "FILE", &Settings::archive_key_file, kAtStart,
         "Encrypts the archive, and the backups of a sharded cluster, with the keys in this file. "
         "Create it with openssl rand -hex 32, and give all nodes of a cluster the same keys."),
    Duration("archive-interval", &Settings::archive_interval, 10 * kMillisecond,
             "Time between two uploads of the latest writes to the archive."),
    LongDuration("archive-base-interval", &Settings::archive_base_interval, kSecond,
                 "Time between two base backups in the archive. A restore replays the writes "
                 "since the base before its time."),
    LongDuration("archive-keep", &Settings::archive_keep, kHour,
                 "Time for which the archive can restore every moment. Older data is deleted "
                 "from it. The archive stores this value."),
    Size("archive-buffer", &Settings::archive_buffer, 2 * kMiB, kTiB, kAnyTime,
         "Maximum size of the log that the server keeps on disk while the archive is "
         "unreachable. The log also takes at most a quarter of the spare disk space. Beyond "
         "either limit, the archive gets a gap and then a new base."),
    Text("redis-dir", "DIR", &Settings::redis_dir, kAtStart,
         "Directory with the data files of a Redis that this server replaces. A start loads "
         "them if they are new, and a save replaces them. The default is dir."),
    Text("dbfilename", "NAME", &Settings::dbfilename, kAtStart,
         "Name of Redis's snapshot in redis-dir."),
    Choice("appendonly", "no|yes|auto", &Settings::appendonly, kAtStart,
           "Selects the files in redis-dir that a start loads: the append-only files with "
           "yes, the snapshot with no, and the only kind that exists with auto. Writes are durable "
           "with all three values."),
    Text("appendfilename", "NAME", &Settings::appendfilename, kAtStart,
         "Name of Redis's append-only file, or the start of the name of its manifest."),
    Text("appenddirname", "NAME", &Settings::appenddirname, kAtStart,
         "Name of the folder in redis-dir that holds the append-only files of Redis 7 and later."),
    Choice("aof-load-truncated", "no|yes", &Settings::aof_load_truncated, kAtStart,
           "Whether an incomplete command or transaction at the end of Redis's append-only files "
           "is dropped with a warning. With no, the server refuses to load them."),
    Choice("save-for", "auto|redis|valkey|beachdb", &Settings::save_for, kAnyTime,
           "Program that must be able to load dbfilename. A save fails if it could not load all "
           "data. The value auto means the version that this server has replaced, or else beachdb. "
           "The values redis and valkey mean their latest versions."),
    Size("aof-load-corrupt-tail-max-size", &Settings::aof_load_corrupt_tail_max_size, 0,
         16 * kTiB, kAtStart,
         "A damaged end of Redis's append-only files is dropped with a warning if it is smaller "
         "than this, including any commands after the damage. Otherwise the server refuses to "
         "load them."),
    Size("memory", &Settings::memory, 4 * kMiB, 16 * kTiB, kAtStart,
         "Memory limit of the storage engine, which covers memtables, the block cache, the decoded "
         "pages of collections, indexes and filters. The data on disk may be much larger. "
         "In a container with a memory limit, the default is a quarter of that limit."),
    Size("write-buffer", &Settings::write_buffer, 64 * kKiB, kTiB, kAtStart,
         "Amount of the engine's memory that holds new writes (memtables). The engine uses at "
         "most a quarter of the option memory for them."),
    Choice("direct-reads", "no|yes", &Settings::direct_reads, kAtStart,
           "Reads table files with direct I/O (O_DIRECT), which bypasses the page cache of the "
           "operating system."),
    Count("compaction-threads", &Settings::compaction_threads, 1, 64, kAtStart,
          "Number of threads that run compactions."),
    Count("reactors", &Settings::reactors, 0, 256, kAtStart,
          "Number of event loop threads that serve connections. The value 0 means a third of the "
          "available processors, and at least one. A container's CPU quota limits that number."),
    Count("read-threads", &Settings::read_threads, 1, 256, kAtStart,
          "Number of threads for reads that must wait for the disk. Half as many additional "
          "threads run scans. "
          "The default is at most four for each processor that a container may use."),
    Count("max-connections", &Settings::max_connections, 1, 10'000'000, kAnyTime,
          "Maximum number of client connections; the server rejects further ones. The effective "
          "limit is lower if the open file limit is low, because the server reserves a quarter "
          "of the file descriptors for the database and up to 1,024 for HTTP."),
    Size("client-memory", &Settings::client_memory, kMiB, kTiB, kAnyTime,
         "Memory limit for the requests, replies, transactions, subscriptions and open scans of "
         "all clients together. A large request that does not fit gets the error TRYAGAIN. "
         "The default is at most a quarter of a container's memory limit."),
    Size("connection-window", &Settings::connection_window, 16 * kKiB, kGiB, kAnyTime,
         "Maximum size of the replies that one client has not read yet. At this limit the server "
         "pauses the connection (backpressure), or closes it if the client is a subscriber. "
         "The default is at most a sixteenth of a container's memory limit."),
    Size("max-value-size", &Settings::max_value_size, kKiB, 512 * kMiB, kAnyTime,
         "Maximum size of a value."),
    Size("max-request-size", &Settings::max_request_size, 16 * kKiB, kGiB, kAnyTime,
         "Maximum size of a request, a transaction or a reply."),
    Count("tracking-table-max-keys", &Settings::tracking_table_max_keys, 0, 1'000'000'000, kAnyTime,
          "Maximum number of keys that the server tracks for client-side caching, or 0 for no "
          "limit. Beyond it, or beyond a quarter of client-memory, it invalidates the oldest keys."),
    Count("inline-elements", &Settings::inline_elements, 0, 4096, kAnyTime,
          "Maximum number of elements of a hash, list, set or sorted set that is stored as one "
          "record. A larger collection gets a record for each element."),
    Size("inline-size", &Settings::inline_size, 0, 32 * kKiB, kAnyTime,
         "Maximum size of a hash, list, set or sorted set that is stored as one record. A larger "
         "string is stored in chunks once a command changes a part of it."),
    Count("stream-idmp-duration", &Settings::stream_idmp_duration, 1, 86'400, kAnyTime,
          "Number of seconds for which a stream remembers a message of XADD with IDMP or IDMPAUTO. "
          "A stream keeps the value that it has first used, and XCFGSET changes it."),
    Count("stream-idmp-maxsize", &Settings::stream_idmp_maxsize, 1, 10'000, kAnyTime,
          "Maximum number of messages that a stream remembers for each producer. A stream keeps "
          "the value that it has first used, and XCFGSET changes it."),
    {"notify-keyspace-events", "CLASSES", Type::kEvents, kAnyTime, nullptr,
     &Settings::keyspace_events, 0, kForever,
     "Classes of keyspace notifications to publish, as the letters that Redis uses, such as KEA."},
    Text("job-queues", "LIST", &Settings::job_queues, kAnyTime,
         "Further queues whose popped elements return after a failure, as the jobs of Celery, "
         "Sidekiq, RQ and Resque always do. The entries are huey, key:NAME and key patterns such "
         "as mail:*, separated by commas. Repeated flags add up. With off, no element returns."),
    Duration("job-queues-hold", &Settings::job_queues_hold, kSecond,
             "Time after which a popped job counts as received if its connection is healthy. It "
             "must exceed the workers' read timeouts. Other jobs return after twice this time."),
    Choice("job-queues-trust-close", "no|yes", &Settings::job_queues_trust_close, kAnyTime,
           "Whether a clean close of a connection confirms its popped jobs. Set it to no if "
           "workers other than Celery's and RQ's connect through a proxy."),
    Size("maxmemory", &Settings::maxmemory, 0, 1024 * kTiB, kAnyTime,
         "Limit on the stored size of the keys that maxmemory-policy may evict, or 0 for none. It "
         "does not limit RAM. As in Redis, k, m and g are powers of 1000."),
    Choice("maxmemory-policy", kEvictionPolicies, &Settings::maxmemory_policy, kAnyTime,
           "Selects the keys that the server deletes to stay within maxmemory. The volatile "
           "policies count and evict only keys with a TTL. With noeviction, there is no limit."),
    Text("maxmemory-databases", "LIST", &Settings::maxmemory_databases, kAnyTime,
         "Numbers of the databases that hold only a cache, separated by commas. Eviction then takes "
         "keys of any type, but only from these. By default, it takes only keys with a TTL and "
         "strings that are not integers, from all databases. The keys that job-queues selects are "
         "never evicted."),
    Duration("script-time", &Settings::script_time, kMillisecond,
             "Maximum time that a Lua script may run. All other writes wait for a script. At this "
             "limit the script fails, and its writes are undone."),
    Size("script-memory", &Settings::script_memory, kMiB, 256 * kMiB, kAnyTime,
         "Maximum memory that a Lua script may allocate. At this limit the script fails, and its "
         "writes are undone."),
    Duration("gather-time", &Settings::gather_time, 0,
             "Maximum time that a busy server delays a write so that more writes can share one "
             "sync (group commit). The value 0 disables the delay."),
    Duration("deadline", &Settings::deadline, kMillisecond,
             "Default timeout of a request. A client can set its own with BEACH.DEADLINE. "
             "Maintenance commands such as BEACH.COMPACT have no default timeout."),
    Duration("stall-timeout", &Settings::stall_timeout, kMillisecond,
             "Time after which the server closes a connection whose client does not read its "
             "replies, does not finish sending a request, or does not authenticate."),
    Duration("idle-timeout", &Settings::idle_timeout, 0,
             "Time after which the server closes an idle connection, unless the client is a "
             "subscriber. The value 0 disables this timeout."),
    Duration("scan-timeout", &Settings::scan_timeout, kMillisecond,
             "Time after which the server closes an open scan (BEACH.OPEN), cursor (FT.CURSOR) or "
             "download (BEACH.DOWNLOAD) from which the client has fetched nothing."),
    Duration("drain-time", &Settings::drain_time, 0,
             "Time for which the server keeps serving after SIGTERM while /ready reports 503, so "
             "that a load balancer can stop sending it clients."),
    Duration("slow-request", &Settings::slow_request, 0,
             "Requests that take longer than this time are recorded in the slow log."),
    Choice("log-level", "debug|info|warning|error", &Settings::log_level, kAnyTime,
           "Lowest severity of the messages that the server logs."),
    Choice("log-format", "text|json", &Settings::log_format, kAnyTime,
           "Format of the log."),
    Choice("hide-user-data-from-log", "no|yes", &Settings::hide_user_data_from_log, kAnyTime,
           "Keeps keys, values, arguments and the messages of scripts out of the log, by hiding "
           "the quoted part of each line."),
    Text("log-file", "FILE", &Settings::log_file, kAtStart,
         "File to which the server appends its log instead of writing it to standard error. The "
         "file can be rotated without a signal."),
    Text("pid-file", "FILE", &Settings::pid_file, kAtStart,
         "File that holds the server's process ID from the end of its start until it stops."),
    Choice("daemonize", "no|yes", &Settings::daemonize, kAtStart,
           "Runs the server in the background. The command returns when the start has succeeded "
           "or failed. Later log lines are lost unless log-file is set."),
    Choice("supervised", "no|systemd|auto", &Settings::supervised, kAtStart,
           "With systemd or auto, a service of Type=notify stays in the foreground despite "
           "daemonize. The server notifies systemd with all three values."),
};
// clang-format on

struct Unit {
  std::string_view name;
  std::uint64_t factor;
};
// The units of sizes and durations. The parser accepts all of them. Their order matters for
// printing, which uses the first unit that divides the value evenly.
constexpr Unit kSizeUnits[] = {
    {"tb", kTiB},  {"gb", kGiB},  {"mb", kMiB},  {"kb", kKiB},  {"", 1},     {"b", 1},
    {"tib", kTiB}, {"gib", kGiB}, {"mib", kMiB}, {"kib", kKiB}, {"g", kGiB}, {"m", kMiB},
    {"k", kKiB},   {"ti", kTiB},  {"gi", kGiB},  {"mi", kMiB},  {"ki", kKiB}};
constexpr Unit kTimeUnits[] = {{"h", kHour},         {"m", 60 * kSecond}, {"s", kSecond},
                               {"ms", kMillisecond}, {"us", 1000},        {"d", kDay}};
// In maxmemory, these units have Redis's meaning.
constexpr Unit kDecimalSizeUnits[] = {{"k", 1000}, {"m", 1'000'000}, {"g", 1'000'000'000}};
constexpr Unit kNoUnit[] = {{"", 1}};

std::span<const Unit> UnitsOf(Type type) {
  if (type == Type::kSize) return kSizeUnits;
  if (type == Type::kDuration) return kTimeUnits;
  return kNoUnit;
}

// Splits a list of choices such as "text|json" into its words.
std::vector<std::string_view> ChoicesOf(std::string_view form) {
  std::vector<std::string_view> words;
  for (std::size_t at = 0; at < form.size(); at += words.back().size() + 1) {
    words.push_back(form.substr(at, form.find('|', at) - at));
  }
  return words;
}

// Returns the text of a numeric option's value, in a form that ParseSettingValue accepts.
std::string FormatSettingValue(const Setting& setting, std::uint64_t number) {
  if (setting.type == Type::kEvents) return FormatEventClasses(number);
  if (setting.type == Type::kChoice) return std::string(ChoicesOf(setting.form)[number]);
  if (setting.type == Type::kPort && number == kPortOff) return "off";
  if (setting.max == kLongDurationMax && number > 0 && number % kDay == 0)
    return fmt::format("{}d", number / kDay);
  for (const Unit& unit : UnitsOf(setting.type)) {
    if (number > 0 && number % unit.factor == 0)
      return fmt::format("{}{}", number / unit.factor, unit.name);
  }
  return "0";
}

// Parses the lower-case text of a numeric option's value, and returns nullopt if it is malformed.
// For an option that takes one of several words, it returns the word's index. The caller checks the
// option's minimum and maximum.
std::optional<std::uint64_t> ParseSettingValue(const Setting& setting, std::string_view text) {
  if (setting.is_switch() && (text == "true" || text == "1")) return 1;
  if (setting.is_switch() && (text == "false" || text == "0")) return 0;
  if (setting.type == Type::kChoice) {
    const std::vector<std::string_view> words = ChoicesOf(setting.form);
    const auto word = std::find(words.begin(), words.end(), text);
    return word == words.end() ? std::nullopt : std::optional<std::uint64_t>(word - words.begin());
  }
  if (setting.type == Type::kPort && text == "off") return kPortOff;
  if (text == "0") return 0;
  const std::optional<std::uint64_t> count = TakeLeadingNumber<std::uint64_t>(text);
  if (!count || (setting.type == Type::kPort && *count == kPortOff)) return std::nullopt;
  const std::uint64_t number = *count;
  if (text.starts_with(' ')) text.remove_prefix(1);
  for (const Unit& unit : kDecimalSizeUnits) {
    if (setting.number == &Settings::maxmemory && text == unit.name &&
        number <= UINT64_MAX / unit.factor)
      return number * unit.factor;
  }
  for (const Unit& unit : UnitsOf(setting.type)) {
    if (text == unit.name && number <= UINT64_MAX / unit.factor) return number * unit.factor;
  }
  return std::nullopt;
}

// Returns a description of the values that an option accepts, for an error message.
std::string DescribeAcceptedValues(const Setting& setting) {
  if (setting.type == Type::kEvents) return "event classes from the letters KEg$lshzxetdmnocA";
  if (setting.type == Type::kChoice) return fmt::format("one of {}", setting.form);
  if (setting.type == Type::kPort) return "a port number from 0 to 65535, or off";
  const char* units = setting.type == Type::kDuration ? " with a unit (us, ms, s, m, h or d)" : "";
  if (setting.type == Type::kSize) units = " with an optional unit (kb, mb, gb or tb)";
  return fmt::format("a whole number{} from {} to {}", units,
                     FormatSettingValue(setting, setting.min),
                     FormatSettingValue(setting, setting.max));
}

// Returns advice for a name that is not an option.
std::string HintForOption(std::string_view name) {
  if (name == "password" || name == "requirepass")
    return "use password-hash, with the output of beachd --hash-password, or password-file";
  const DirectiveSpec* const directive = FindDirective(name);
  if (directive == nullptr) return "beachd --help lists the options";
  if (directive->option != nullptr) return fmt::format("use {}", directive->option);
  return "a directive of Redis is read only from a redis.conf or a flag; see "
         "docs/reference/redis-conf.md";
}

}  // namespace

Status Setting::Set(Settings& settings, std::string_view value) const {
  if (text == &Settings::job_queues) {
    if (const Result<JobQueues> queues = JobQueues::Parse(value); !queues.ok())
      return Status(queues.error()).WithContext("job-queues: ");
  }
  if (text == &Settings::maxmemory_databases) {
    if (const auto databases = ParseEvictedDatabases(value); !databases.ok())
      return databases.error();
  }
  settings.given.insert(name);
  if (type == Type::kText) {
    settings.*text = value;
    return OkStatus();
  }
  const std::optional<std::uint64_t> read = type == Type::kEvents
                                                ? ParseEventClasses(value)
                                                : ParseSettingValue(*this, protocol::Lower(value));
  if (!read || *read < min || *read > max) {
    return Error(Code::kInvalidArgument,
                 fmt::format("{}: expected {}, found '{}'", name, DescribeAcceptedValues(*this),
                             EscapeBytes(value)));
  }
  settings.*number = *read;
  if (number == &Settings::http_port) settings.access.is_http_port_given = true;
  return OkStatus();
}

std::string Setting::Get(const Settings& settings) const {
  // Clients of Redis expect a plain number.
  if (number == &Settings::maxmemory) return std::to_string(settings.maxmemory);
  return type == Type::kText ? settings.*text : FormatSettingValue(*this, settings.*number);
}

std::span<const Setting> AllSettings() { return kSettings; }

Result<const Setting*> FindSetting(std::string_view name) {
  std::string plain = protocol::Lower(name);
  std::replace(plain.begin(), plain.end(), '_', '-');
  for (const Setting& setting : kSettings) {
    if (plain == setting.name) return &setting;
  }
  return Error(Code::kInvalidArgument,
               fmt::format("no such option: {} ({})", EscapeBytes(name), HintForOption(plain)));
}

}  // namespace beachdb::service
