// Every option of the server, and one table of them: for flags, the environment, the file, CONFIG,
// --help and the manual page.
//
// Thread safety: numbers may be read and set by any thread; texts stay as they were at the start.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/relaxed.h"
#include "service/time_units.h"

namespace beachdb::service {

inline constexpr std::uint64_t kPortOff = 65536;

// settings.cc says what each is for.
struct Settings {
  std::string dir = "beachd-data";
  std::string bind = "localhost";
  Relaxed port = 6379;
  Relaxed http_port = 8379;
  std::string unix_socket;

  Relaxed insecure;
  std::string password_hash;
  std::string users_file;
  std::string tls_cert;
  std::string tls_key;
  std::string tls_client_ca;

  Relaxed memory = 256u << 20;
  Relaxed write_buffer = 32u << 20;
  Relaxed direct_reads;
  Relaxed compaction_threads = 1;
  Relaxed reactors;
  Relaxed read_threads = 8;

  Relaxed max_connections = 20'000;
  Relaxed client_memory = 1u << 30;
  Relaxed connection_window = 32u << 20;
  Relaxed max_value_size = 64u << 20;
  Relaxed max_request_size = 128u << 20;
  Relaxed gather_time = 2 * kMillisecond;
  Relaxed deadline = 30 * kSecond;
  Relaxed stall_timeout = 60 * kSecond;
  Relaxed idle_timeout;
  Relaxed scan_timeout = 600 * kSecond;
  Relaxed drain_time;

  Relaxed slow_request = 10 * kMillisecond;
  Relaxed log_level = 1;  // a LogLevel
  Relaxed log_format;     // 1: JSON
};

struct Setting {
  enum class Type : std::uint8_t { kText, kChoice, kCount, kPort, kSize, kDuration };
  enum class Changes : std::uint8_t { kAtStart, kByReload, kAnyTime };

  const char* name;
  const char* form;  // of its value, in the help; of a choice its words: "text|json"
  Type type;
  Changes changes;
  std::string Settings::*text;
  Relaxed Settings::*number;
  std::uint64_t min;
  std::uint64_t max;
  const char* help;

  bool is_switch() const { return std::string_view(form) == "no|yes"; }
  // kInvalidArgument says what it takes.
  Status Set(Settings& settings, std::string_view value) const;
  // As Set reads it.
  std::string Get(const Settings& settings) const;
};

std::span<const Setting> AllSettings();
// In any case, with dashes or underscores.
Result<const Setting*> FindSetting(std::string_view name);

}  // namespace beachdb::service
