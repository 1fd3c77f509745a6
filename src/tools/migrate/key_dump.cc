#include "tools/migrate/key_dump.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "rdb/format.h"
#include "rdb/payload.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {
namespace {

// A payload is the encoding, the value, a version of 2 bytes, and a checksum of 8 bytes.
constexpr std::size_t kDumpFooterSize = 10;

void AppendRdbOpcode(std::string& bytes, rdb::Opcode opcode) { bytes += static_cast<char>(opcode); }

// This is the form for 32 bits, which is valid for small numbers too.
void AppendRdbLength(std::string& bytes, std::uint64_t length) {
  bytes += '\x80';
  PutFixed32(bytes, __builtin_bswap32(static_cast<std::uint32_t>(length)));
}

void AppendRdbString(std::string& bytes, std::string_view text) {
  AppendRdbLength(bytes, text.size());
  bytes += text;
}

Status CheckDumpReplies(const Answer& ttl, const Answer& dump) {
  constexpr std::uint32_t kVersionMax = 999;
  RETURN_IF_ERROR(dump.status);
  RETURN_IF_ERROR(ttl.status);
  if (!dump.bytes) return OkStatus();
  if (!rdb::HasValidChecksum(*dump.bytes))
    return Error(Code::kInvalidArgument, "the reply to DUMP has a wrong checksum");
  const std::uint32_t version = VersionOfPayload(*dump.bytes);
  if (version != 0 && version <= kVersionMax && static_cast<std::uint8_t>((*dump.bytes)[0]) < 0x80)
    return OkStatus();
  return Error(Code::kInvalidArgument,
               "the reply to DUMP has an unknown form; load an RDB file instead");
}

}  // namespace

std::string AboutKey(std::int64_t database, std::string_view key) {
  return fmt::format("the key '{}' in database {}: ", EscapeBytes(key), database);
}

std::uint32_t VersionOfPayload(std::string_view payload) {
  return LoadFixed16(&payload[payload.size() - kDumpFooterSize]);
}

Result<std::vector<DumpedKey>> KeyDumper::DumpSome(RedisConnection& redis, std::int64_t database,
                                                   std::span<const std::string> keys) {
  constexpr std::size_t kKeysMax = 512;
  constexpr std::size_t kWantedBytes = 4u << 20;
  constexpr std::int64_t kNoTtl = -1;
  RETURN_IF_ERROR(redis.Select(database));
  if (!has_absolute_ttls_) {
    ASSIGN_OR_RETURN(has_absolute_ttls_, Accepts(redis, {"PEXPIRETIME", "key"}));
  }
  keys = keys.first(std::min(keys_per_request_, keys.size()));
  std::vector<Client::Words> requests;
  for (const std::string& key : keys) {
    requests.push_back({*has_absolute_ttls_ ? "PEXPIRETIME" : "PTTL", key});
    requests.push_back({"DUMP", key});
  }
  const auto now_ms = static_cast<std::int64_t>(SystemClock().WallMicros() / 1000);
  ASSIGN_OR_RETURN(std::vector<Answer> answers, redis.Pipeline(requests));
  std::vector<DumpedKey> dumped;
  std::size_t bytes = 1;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const Answer& ttl = answers[2 * i];
    Answer& dump = answers[2 * i + 1];
    if (const Status valid = CheckDumpReplies(ttl, dump); !valid.ok())
      return valid.error().WithContext(AboutKey(database, keys[i]));
    DumpedKey& key = dumped.emplace_back(DumpedKey{keys[i]});
    const std::int64_t ms = ttl.integer.value_or(kNoTtl);
    if (!dump.bytes || ms < kNoTtl) continue;
    bytes += dump.bytes->size();
    key.payload = std::move(dump.bytes);
    if (ms == kNoTtl) continue;
    key.expires_at_ms = static_cast<std::uint64_t>(
        *has_absolute_ttls_ ? ms : std::min(ms, INT64_MAX - now_ms) + now_ms);
  }
  const std::size_t fitting = kWantedBytes * keys.size() / bytes;
  keys_per_request_ =
      std::clamp<std::size_t>(std::min(fitting, 2 * keys_per_request_), 1, kKeysMax);
  return dumped;
}

void DumpFile::AddLibrary(std::string_view code) {
  AppendRdbOpcode(preamble_, rdb::Opcode::kFunction);
  AppendRdbString(preamble_, code);
}

void DumpFile::AddAuxField(std::string_view name, std::string_view value) {
  AppendRdbOpcode(preamble_, rdb::Opcode::kAuxField);
  AppendRdbString(preamble_, name);
  AppendRdbString(preamble_, value);
}

Status DumpFile::AddKey(std::int64_t database, const DumpedKey& key) {
  if (!key.payload) return OkStatus();
  const std::string_view payload = *key.payload;
  const std::uint32_t version = VersionOfPayload(payload);
  if (version_ == 0) AddHeader(std::max(version, rdb::kFirstVersionWithChecksum));
  // Redis and Valkey use the same numbers for different encodings.
  if ((version >= rdb::kFirstValkeyVersion) != (version_ >= rdb::kFirstValkeyVersion)) {
    return Error(Code::kInvalidArgument,
                 AboutKey(database, key.name) +
                     "the primaries use different RDB formats; upgrade all of them first");
  }
  AppendRdbOpcode(bytes_, rdb::Opcode::kSelectDatabase);
  AppendRdbLength(bytes_, static_cast<std::uint64_t>(database));
  if (key.expires_at_ms) {
    AppendRdbOpcode(bytes_, rdb::Opcode::kExpiryMs);
    PutFixed64(bytes_, *key.expires_at_ms);
  }
  bytes_ += payload[0];
  AppendRdbString(bytes_, key.name);
  bytes_ += payload.substr(1, payload.size() - 1 - kDumpFooterSize);
  return OkStatus();
}

void DumpFile::End() {
  constexpr std::uint32_t kVersionWithFunctions = 10;
  if (version_ == 0) AddHeader(kVersionWithFunctions);
  AppendRdbOpcode(bytes_, rdb::Opcode::kEnd);
  PutFixed64(bytes_, 0);  // The file needs no checksum, because each payload had one.
}

std::size_t DumpFile::Read(std::span<char> out) {
  const std::size_t got = bytes_.copy(out.data(), out.size(), delivered_);
  delivered_ += got;
  if (delivered_ == bytes_.size()) {
    bytes_.clear();
    delivered_ = 0;
  }
  return got;
}

void DumpFile::AddHeader(std::uint32_t version) {
  version_ = version;
  bytes_ += version >= rdb::kFirstValkeyVersion ? fmt::format("VALKEY{:03}", version)
                                                : fmt::format("REDIS{:04}", version);
  bytes_ += std::exchange(preamble_, {});
}

}  // namespace beachdb::tools
