// The table of all configuration directives of Redis 8.10 and Valkey 9. The reader of redis.conf,
// the flags, CONFIG and docs/reference/redis-conf.md all use it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace beachdb::service {

// Describes how beachd treats one directive.
struct DirectiveSpec {
  enum class Class : std::uint8_t { kHonoured, kIgnored, kRefused };
  // How the value is written.
  enum class Form : std::uint8_t {
    kWord,
    kWords,
    kPath,  // relative to Redis's `dir`
    kSize,  // with Redis's units
    kSeconds,
    kMicros,
    kPort,
    kLogLevel,
    kLogFormat,
    kDatabaseCount,
  };
  enum Flag : std::uint8_t {
    kFixedValue = 1,  // CONFIG GET returns `value`, whatever was set.
    kSecret = 2,      // The value may be any text, and is never shown.
    kWarns = 4,       // Ignoring anything but `value` deserves a warning.
  };

  // A final '*' stands for any text.
  std::string_view name;
  Class treatment;
  Form form = Form::kWord;
  // The option that an honoured directive sets. It is null for `include`, `save`, and the
  // directives of auth/access_directives.h.
  const char* option = nullptr;
  // The answer of CONFIG GET until a value is set, or null. A refused directive accepts this value.
  const char* value = nullptr;
  // Sentences for the manual. Refusals and warnings quote them as the reason and the remedy.
  std::string_view note = {};
  unsigned flags = 0;
  std::string_view alias = {};
};

std::span<const DirectiveSpec> AllDirectives();
// Returns the directive with this name or alias, or null. Case is ignored.
const DirectiveSpec* FindDirective(std::string_view name);

}  // namespace beachdb::service
