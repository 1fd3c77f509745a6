#include "raft_store/entry.h"

#include <utility>

#include <fmt/format.h>

#include "cluster/codec.h"

namespace beachdb::cluster {
namespace {

// Decodes a payload's version, and then lets `decode` decode the rest.
template <typename T>
Result<T> DecodeVersioned(std::string_view payload, void (*decode)(Decoder&, std::uint32_t, T&)) {
  std::uint32_t version = 0;
  Decoder decoder(payload);
  decoder(version);
  if (decoder.ok() && version > kProtocolVersion) {
    return Error(Code::kNotSupported,
                 fmt::format("the log entry has version {}, but this build reads only up to "
                             "version {}: upgrade this node",
                             version, kProtocolVersion));
  }
  T value;
  decode(decoder, version, value);
  if (!decoder.ok() || version == 0 || !decoder.rest().empty())
    return Error(Code::kCorruption, "the log entry is malformed");
  return value;
}

void DecodeEntryFields(Decoder& decoder, std::uint32_t version, Entry& entry) {
  decoder(entry);
  if (version >= 2) decoder(entry.watched);
}

void DecodeMembersFields(Decoder& decoder, std::uint32_t version, Membership& members) {
  decoder(members);
  members.version = version;
}

}  // namespace

Payload EncodeEntry(const Entry& entry) {
  std::string bytes;
  bytes.reserve(entry.batch.size() + 64);
  Encoder encoder(bytes);
  entry.watched.empty() ? encoder(kFirstVersion, entry) : encoder(2u, entry, entry.watched);
  return std::make_shared<const std::string>(std::move(bytes));
}

Result<Entry> DecodeEntry(std::string_view payload) {
  return payload.empty() ? Entry() : DecodeVersioned(payload, DecodeEntryFields);
}

Payload EncodeMembers(const Membership& members) {
  return std::make_shared<const std::string>(Encode(members.version, members));
}

Result<Membership> DecodeMembers(std::string_view payload) {
  return DecodeVersioned(payload, DecodeMembersFields);
}

std::uint64_t TimeOf(const LogEntry& entry) {
  std::uint32_t version = 0;
  std::uint64_t time_ms = 0;
  Decoder decoder(*entry.payload);
  decoder(version, time_ms);
  return entry.kind == EntryKind::kData && decoder.ok() ? time_ms : 0;
}

}  // namespace beachdb::cluster
