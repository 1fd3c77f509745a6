// The server's options, and the table that describes them. Command-line flags, environment
// variables, the configuration file, CONFIG, --help and the manual page all use that table.
//
// Thread safety: any thread may read and set the numeric options. The string options do not change
// after startup.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "service/auth/access_settings.h"
#include "service/directives/given_values.h"
#include "service/saving/save_points.h"
#include "service/status/relaxed_atomic.h"
#include "service/time_units.h"

namespace beachdb::service {

// The value of a port option that is set to "off".
inline constexpr std::uint64_t kPortOff = 65536;

// The values of the option `cluster`.
enum ClusterMode : std::uint8_t { kClusterOff, kClusterInit, kClusterJoin, kClusterAuto };
// The values of the option `appendonly`.
enum AppendOnly : std::uint8_t { kAppendOnlyNo, kAppendOnlyYes, kAppendOnlyAuto };
// The values of the option `save-for`.
enum SaveFor : std::uint8_t { kSaveForAuto, kSaveForRedis, kSaveForValkey, kSaveForBeachDb };

// The values of all options. The table in settings.cc describes each one.
struct Settings {
  std::string dir = "beachd-data";
  std::string bind = "localhost";
  RelaxedAtomic port = 6379;
  RelaxedAtomic http_port = 8379;
  std::string unix_socket;

  RelaxedAtomic insecure;
  std::string password_hash;
  std::string password_file;
  std::string users_file;
  std::string tls_cert;
  std::string tls_key;
  std::string tls_client_ca;
  RelaxedAtomic plain_port = kPortOff;
  AccessSettings access;  // This is not an option.

  RelaxedAtomic cluster;  // the numeric value of a ClusterMode
  std::string cluster_peers;
  RelaxedAtomic cluster_size = 3;
  RelaxedAtomic auto_rejoin;
  RelaxedAtomic peer_port = 16379;
  std::string advertise_host;
  std::string peer_secret_file;
  std::string peer_ca;
  RelaxedAtomic election_timeout = 300 * kMillisecond;
  RelaxedAtomic raft_log_size = 256u << 20;
  RelaxedAtomic snapshot_rate = 32u << 20;
  RelaxedAtomic sentinel_port = kPortOff;
  std::string sentinel_master_name = "mymaster";
  std::string sentinel_password_hash;
  RelaxedAtomic redis_cluster_mode;
  RelaxedAtomic redis_cluster_port = kPortOff;
  std::string zone;
  RelaxedAtomic shard_size = std::uint64_t{64} << 30;
  RelaxedAtomic replace_after = 600 * kSecond;
  RelaxedAtomic pipeline_order;  // 0 for the order of the connection, 1 for that of each slot

  std::string archive;
  std::string archive_key_file;
  RelaxedAtomic archive_interval = kSecond;
  RelaxedAtomic archive_base_interval = 21'600 * kSecond;  // 6 hours
  RelaxedAtomic archive_keep = 604'800 * kSecond;          // 7 days
  RelaxedAtomic archive_buffer = std::uint64_t{1} << 40;   // The free disk space sets the limit.

  std::string redis_dir;
  std::string dbfilename = "dump.rdb";
  RelaxedAtomic appendonly = kAppendOnlyAuto;  // the numeric value of an AppendOnly
  std::string appendfilename = "appendonly.aof";
  std::string appenddirname = "appendonlydir";
  RelaxedAtomic aof_load_truncated = 1;
  RelaxedAtomic aof_load_corrupt_tail_max_size;
  RelaxedAtomic save_for;  // the numeric value of a SaveFor
  SavePoints save_points;  // This is only a directive.

  RelaxedAtomic memory = 256u << 20;
  RelaxedAtomic write_buffer = 32u << 20;
  RelaxedAtomic direct_reads;
  RelaxedAtomic compaction_threads = 1;
  RelaxedAtomic reactors;
  RelaxedAtomic read_threads = 8;

  RelaxedAtomic max_connections = 20'000;
  RelaxedAtomic client_memory = 1u << 30;
  RelaxedAtomic connection_window = 32u << 20;
  RelaxedAtomic max_value_size = 64u << 20;
  RelaxedAtomic max_request_size = 128u << 20;
  RelaxedAtomic gather_time = 2 * kMillisecond;
  RelaxedAtomic deadline = 30 * kSecond;
  RelaxedAtomic stall_timeout = 60 * kSecond;
  RelaxedAtomic idle_timeout;
  RelaxedAtomic scan_timeout = 600 * kSecond;
  RelaxedAtomic drain_time;
  RelaxedAtomic tracking_table_max_keys = 1'000'000;

  RelaxedAtomic inline_elements = 128;
  RelaxedAtomic inline_size = 4096;
  // The next three options are only the flags of the start (see stored_options.h).
  RelaxedAtomic stream_idmp_duration = 100;  // in seconds
  RelaxedAtomic stream_idmp_maxsize = 100;
  RelaxedAtomic keyspace_events;
  RelaxedAtomic script_time = 5 * kSecond;
  RelaxedAtomic script_memory = 64u << 20;

  // The next six options are only the flags of the start too.
  std::string job_queues;
  RelaxedAtomic job_queues_hold = 10 * kSecond;
  RelaxedAtomic job_queues_trust_close = 1;
  RelaxedAtomic maxmemory;
  RelaxedAtomic maxmemory_policy;  // an index into kEvictionPolicies
  std::string maxmemory_databases;

  RelaxedAtomic slow_request = 10 * kMillisecond;
  RelaxedAtomic log_level = 1;  // the numeric value of a LogLevel
  RelaxedAtomic log_format;     // 0 for text, 1 for JSON
  RelaxedAtomic hide_user_data_from_log;
  std::string log_file;
  std::string pid_file;
  RelaxedAtomic daemonize;
  RelaxedAtomic supervised;

  // The other fields are not options. They describe how the server was configured.
  std::string config_file;         // an absolute path, or empty
  bool starts_like_redis = false;  // The program has Redis's name, or has read a redis.conf.
  bool has_valkey_name = false;
  bool audits_pages = false;  // Only tests set it (see ResidentPages::Mode).
  GivenValues ignored;
  std::set<std::string_view> given;   // the options that Setting::Set has set, even to the default
  std::vector<std::string> warnings;  // about values that were not taken as given

  // Returns the directory in which the server writes dbfilename.
  const std::string& snapshot_dir() const { return redis_dir.empty() ? dir : redis_dir; }
};

// Describes one option. Either `text` or `number` points to the option's field in Settings.
struct Setting {
  enum class Type : std::uint8_t { kText, kChoice, kCount, kPort, kSize, kDuration, kEvents };
  enum class Changes : std::uint8_t { kAtStart, kByReload, kAnyTime };

  const char* name;
  // The placeholder for the value in the help text. For a choice, it lists the allowed words, such
  // as "text|json".
  const char* form;
  Type type;
  Changes changes;
  std::string Settings::*text;
  RelaxedAtomic Settings::*number;
  std::uint64_t min;
  std::uint64_t max;
  const char* help;

  bool is_switch() const { return std::string_view(form) == "no|yes"; }
  // Returns whether the value is a secret or the path of a file with credentials.
  bool is_confidential() const {
    return changes == Changes::kByReload || text == &Settings::peer_secret_file;
  }
  // Parses `value` and stores it in `settings`. Returns kInvalidArgument, with a description of the
  // accepted values, if it is invalid.
  Status Set(Settings& settings, std::string_view value) const;
  // Returns the option's current value, in a format that Set accepts.
  std::string Get(const Settings& settings) const;
};

std::span<const Setting> AllSettings();
// Returns the option with this name, or an error if there is none. Case is ignored, and underscores
// may be used for dashes.
Result<const Setting*> FindSetting(std::string_view name);

}  // namespace beachdb::service
