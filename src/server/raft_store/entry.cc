#include "raft_store/entry.h"

#include <utility>

#include <fmt/format.h>

#include "cluster/codec.h"

namespace beachdb::cluster {
namespace {

template <typename T>
Result<T> DecodeVersioned(std::string_view payload) {
  std::uint32_t version = 0;
  Decoder decoder(payload);
  decoder(version);
  if (decoder.ok() && version > kRecordVersion) {
    return Error(Code::kNotSupported,
                 fmt::format("the log entry has version {}, but this build reads only up to "
                             "version {}: upgrade this node",
                             version, kRecordVersion));
  }
  std::optional<T> value = decoder.ok() && version > 0 ? Decode<T>(decoder.rest()) : std::nullopt;
  if (!value) return Error(Code::kCorruption, "the log entry is malformed");
  return *std::move(value);
}

}  // namespace

Payload EncodeEntry(const Entry& entry) {
  std::string bytes;
  bytes.reserve(entry.batch.size() + 64);
  Encoder{bytes}(kRecordVersion, entry);
  return std::make_shared<const std::string>(std::move(bytes));
}

Result<Entry> DecodeEntry(std::string_view payload) {
  return payload.empty() ? Entry() : DecodeVersioned<Entry>(payload);
}

Payload EncodeMembers(const Membership& members) {
  return std::make_shared<const std::string>(Encode(kRecordVersion, members));
}

Result<Membership> DecodeMembers(std::string_view payload) {
  return DecodeVersioned<Membership>(payload);
}

std::uint64_t TimeOf(const LogEntry& entry) {
  std::uint32_t version = 0;
  std::uint64_t time_ms = 0;
  Decoder decoder(*entry.payload);
  decoder(version, time_ms);
  return entry.kind == EntryKind::kData && decoder.ok() ? time_ms : 0;
}

}  // namespace beachdb::cluster
