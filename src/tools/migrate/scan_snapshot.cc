#include "tools/migrate/scan_snapshot.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "rdb/format.h"
#include "rdb/payload.h"
#include "tools/cli/exit_code.h"

namespace beachdb::tools {
namespace {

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

std::string AboutDumpedKey(std::int64_t database, std::string_view key) {
  return fmt::format("the key '{}' in database {}: ", EscapeBytes(key), database);
}

}  // namespace

Status ScanSnapshot::Start(Consent& consent) {
  for (RedisNode& node : nodes_.all) {
    ASSIGN_OR_RETURN(const auto databases, ListDatabases(node.connection));
    const bool has_absolute_ttls = Accepts(node.connection, {"PEXPIRETIME", "key"});
    for (const std::int64_t database : databases)
      parts_.push_back({&node.connection, database, has_absolute_ttls});
    RETURN_IF_ERROR(ReadLibraries(node.connection));
  }
  const auto add_gap = [this](const std::string& gap) {
    gap_ += (gap_.empty() ? "" : ", and ") + gap;
  };
  const auto indexes = ListSearchIndexes(nodes_.all.front().connection);
  if (!indexes.ok()) {
    if (indexes.error().code() != Code::kInvalidArgument) return indexes.error();
    add_gap("no search indexes were copied, because " + indexes.error().message());
    return OkStatus();
  }
  for (const rdb_keys::IndexDefinition& index : *indexes) {
    if (!index.arguments.empty()) {
      indexes_.push_back(index);
      continue;
    }
    RETURN_IF_ERROR(
        consent.Ask(index.Describe() + " is not copied, because Redis does not tell its definition",
                    "drop it there and create it again with FT.CREATE after the copy"));
    add_gap(index.Describe() + " must be created again with FT.CREATE");
  }
  return OkStatus();
}

Status ScanSnapshot::ReadLibraries(RedisConnection& redis) {
  constexpr std::int64_t kFirstVersionWithFunctions = 7;
  const Result<Answer> list = redis.Ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!list.ok()) {
    if (list.error().code() != Code::kInvalidArgument) return list.error();
    ASSIGN_OR_RETURN(const std::string info, redis.Info());
    const std::string_view version = InfoField(info, "redis_version");
    if (protocol::ParseInteger(version.substr(0, version.find('.')))
            .value_or(kFirstVersionWithFunctions) >= kFirstVersionWithFunctions)
      gap_ = "no function libraries were copied, because " + list.error().message();
    return OkStatus();
  }
  for (const auto& [name, code] : LibrariesOf(*list)) {
    if (libraries_.emplace(name, code).first->second == code) continue;
    gap_ = fmt::format(
        "the primaries have different versions of the function library '{}', of "
        "which the first was copied",
        EscapeBytes(name));
  }
  return OkStatus();
}

Result<std::size_t> ScanSnapshot::Read(std::span<char> out) {
  if (delivered_ == bytes_.size()) {
    bytes_.clear();
    delivered_ = 0;
    while (bytes_.empty() && !has_ended_) RETURN_IF_ERROR(Advance());
  }
  const std::size_t got = bytes_.copy(out.data(), out.size(), delivered_);
  delivered_ += got;
  return got;
}

Status ScanSnapshot::Advance() {
  if (parts_.empty()) {
    constexpr std::uint32_t kVersionWithFunctions = 10;
    if (version_ == 0) AppendHeader(kVersionWithFunctions);
    AppendRdbOpcode(bytes_, rdb::Opcode::kEnd);
    PutFixed64(bytes_, 0);  // The file needs no checksum, because each payload had one.
    has_ended_ = true;
    return OkStatus();
  }
  Part& part = parts_.front();
  if (!keys_.empty()) return DumpKeys(part);
  if (part.is_scanned) {
    parts_.pop_front();
    return OkStatus();
  }
  RETURN_IF_ERROR(part.redis->Select(part.database));
  ASSIGN_OR_RETURN(Answer answer, part.redis->Ask({"SCAN", part.cursor, "COUNT", "1000"}));
  ASSIGN_OR_RETURN(ScanPage page, ScanPage::Of(std::move(answer)));
  std::ranges::move(page.keys, std::back_inserter(keys_));
  part.cursor = std::move(page.cursor);
  part.is_scanned = part.cursor == "0";
  return OkStatus();
}

Status ScanSnapshot::DumpKeys(const Part& part) {
  constexpr std::size_t kKeysMax = 256, kWantedBytes = 4u << 20;
  constexpr std::int64_t kNoTtl = -1;
  const std::size_t count = std::min(keys_per_request_, keys_.size());
  std::vector<Client::Words> requests;
  for (std::size_t i = 0; i < count; ++i) {
    requests.push_back({part.has_absolute_ttls ? "PEXPIRETIME" : "PTTL", keys_[i]});
    requests.push_back({"DUMP", keys_[i]});
  }
  const auto now_ms = static_cast<std::int64_t>(SystemClock().WallMicros() / 1000);
  ASSIGN_OR_RETURN(const std::vector<Answer> answers, part.redis->Pipeline(requests));
  for (std::size_t i = 0; i < count; ++i) {
    const Answer& ttl = answers[2 * i];
    const Answer& dump = answers[2 * i + 1];
    const Status& refusal = dump.status.ok() ? ttl.status : dump.status;
    if (!refusal.ok()) return refusal.error().WithContext(AboutDumpedKey(part.database, keys_[i]));
    std::int64_t expires_at_ms = ttl.integer.value_or(kNoTtl);
    if (!dump.bytes || expires_at_ms < kNoTtl) continue;  // The key has expired since SCAN.
    if (expires_at_ms != kNoTtl && !part.has_absolute_ttls)
      expires_at_ms = std::min(expires_at_ms, INT64_MAX - now_ms) + now_ms;
    if (const Status added = AppendKey(part, keys_[i], *dump.bytes, expires_at_ms); !added.ok())
      return added.error().WithContext(AboutDumpedKey(part.database, keys_[i]));
  }
  keys_.erase(keys_.begin(), keys_.begin() + static_cast<std::ptrdiff_t>(count));
  // Both sides hold the replies of one request in memory, so large keys are requested in few.
  const std::size_t fitting = kWantedBytes * count / (bytes_.size() + 1);
  keys_per_request_ =
      std::clamp<std::size_t>(std::min(fitting, 2 * keys_per_request_), 1, kKeysMax);
  return OkStatus();
}

// The payload is the encoding, the value, a version of 2 bytes, and a checksum of 8 bytes.
Status ScanSnapshot::AppendKey(const Part& part, std::string_view key, std::string_view payload,
                               std::int64_t expires_at_ms) {
  constexpr std::size_t kFooterSize = 10;
  constexpr std::uint32_t kVersionMax = 999;
  const auto invalid = [](const char* why) { return Error(Code::kInvalidArgument, why); };
  if (!rdb::HasValidChecksum(payload)) return invalid("the reply to DUMP has a wrong checksum");
  const std::uint32_t version = LoadFixed16(&payload[payload.size() - kFooterSize]);
  if (version == 0 || version > kVersionMax || static_cast<std::uint8_t>(payload[0]) >= 0x80)
    return invalid("the reply to DUMP has an unknown form; load an RDB file instead");
  if (version_ == 0) AppendHeader(std::max(version, rdb::kFirstVersionWithChecksum));
  // Redis and Valkey use the same numbers for different encodings.
  if ((version >= rdb::kFirstValkeyVersion) != (version_ >= rdb::kFirstValkeyVersion))
    return invalid("the primaries use different RDB formats; upgrade all of them first");
  AppendRdbOpcode(bytes_, rdb::Opcode::kSelectDatabase);
  AppendRdbLength(bytes_, static_cast<std::uint64_t>(part.database));
  if (expires_at_ms >= 0) {
    AppendRdbOpcode(bytes_, rdb::Opcode::kExpiryMs);
    PutFixed64(bytes_, static_cast<std::uint64_t>(expires_at_ms));
  }
  bytes_ += payload[0];
  AppendRdbString(bytes_, key);
  bytes_ += payload.substr(1, payload.size() - 1 - kFooterSize);
  return OkStatus();
}

void ScanSnapshot::AppendHeader(std::uint32_t version) {
  version_ = version;
  bytes_ += version >= rdb::kFirstValkeyVersion ? fmt::format("VALKEY{:03}", version)
                                                : fmt::format("REDIS{:04}", version);
  for (const auto& [name, code] : libraries_) {
    AppendRdbOpcode(bytes_, rdb::Opcode::kFunction);
    AppendRdbString(bytes_, code);
  }
  for (const rdb_keys::IndexDefinition& index : indexes_) {
    AppendRdbOpcode(bytes_, rdb::Opcode::kAuxField);
    AppendRdbString(bytes_, rdb_keys::kIndexField);
    AppendRdbString(bytes_, index.Encode());
  }
}

}  // namespace beachdb::tools
