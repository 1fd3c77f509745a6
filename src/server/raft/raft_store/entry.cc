#include "raft_store/entry.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "server_base/codec.h"

namespace beachdb::cluster {
namespace {

// Decodes a payload's version, and then lets `decode` decode the rest and say whether it is valid.
template <typename T>
Result<T> DecodeVersioned(std::string_view payload, bool (*decode)(Decoder&, std::uint32_t, T&)) {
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
  if (!decode(decoder, version, value) || !decoder.ok() || version == 0 || !decoder.rest().empty())
    return Error(Code::kCorruption, "the log entry is malformed");
  return value;
}

bool HasTickets(const Entry& entry) {
  return std::ranges::any_of(entry.forwards,
                             [](const ForwardResult& result) { return !result.tickets.empty(); });
}

bool HasDetails(const Entry& entry) {
  return std::ranges::any_of(
      entry.forwards, [](const ForwardResult& result) { return result.details.has_value(); });
}

// Returns the oldest version that can hold the entry, which is the only one that the decoders
// accept. The entries that end a shard have no other content than the date of a seal, and always
// have version 2.
std::uint32_t VersionOfEntry(const Entry& entry) {
  if (entry.seal || entry.empties_root) return kShardsVersion;
  if (HasDetails(entry)) return kDetailsVersion;
  if (HasTickets(entry)) return kReceiptsVersion;
  if (entry.date_ms != 0) return kDatesVersion;
  return entry.watched.empty() && entry.cleaned.empty() ? kFirstVersion : kShardsVersion;
}

void EncodeEntryExtensions(Encoder& encoder, const Entry& entry) {
  if (HasTickets(entry)) {
    encoder(ExtensionTag::kTickets);
    for (const ForwardResult& result : entry.forwards) encoder(result.tickets);
  }
  if (entry.date_ms != 0) encoder(ExtensionTag::kDate, entry.date_ms);
  if (!HasDetails(entry)) return;
  encoder(ExtensionTag::kDetails);
  for (const ForwardResult& result : entry.forwards) encoder(result.details);
}

bool DecodeEntryTickets(Decoder& decoder, Entry& entry) {
  if (!decoder.TakeIf(ExtensionTag::kTickets)) return true;
  for (ForwardResult& result : entry.forwards) decoder(result.tickets);
  return HasTickets(entry) &&
         std::ranges::all_of(entry.forwards, &ForwardResult::has_valid_tickets);
}

bool DecodeEntryDate(Decoder& decoder, Entry& entry) {
  if (!decoder.TakeIf(ExtensionTag::kDate)) return true;
  decoder(entry.date_ms);
  return entry.date_ms != 0;
}

bool DecodeEntryDetails(Decoder& decoder, Entry& entry) {
  if (!decoder.TakeIf(ExtensionTag::kDetails)) return true;
  for (ForwardResult& result : entry.forwards) decoder(result.details);
  return HasDetails(entry);
}

bool DecodeEntryFields(Decoder& decoder, std::uint32_t version, Entry& entry) {
  decoder(entry);
  if (version < 2) return true;
  decoder(entry.watched);
  const auto is_known = [](const WatchedKey& key) {
    return key.state <= WatchedKey::State::kWritten;
  };
  if (!std::ranges::all_of(entry.watched, is_known)) return false;
  if (version > kShardsVersion) {
    decoder(entry.cleaned);
    return std::ranges::is_sorted(entry.cleaned) && DecodeEntryTickets(decoder, entry) &&
           DecodeEntryDate(decoder, entry) && DecodeEntryDetails(decoder, entry) &&
           VersionOfEntry(entry) == version;
  }
  if (decoder.rest().empty()) return !entry.watched.empty();
  decoder(entry.seal, entry.empties_root);
  if (entry.seal)
    return entry.seal->is_valid() && !entry.empties_root && DecodeEntryDate(decoder, entry);
  if (entry.empties_root) return true;
  decoder(entry.cleaned);
  return !entry.cleaned.empty() && std::ranges::is_sorted(entry.cleaned);
}

bool DecodeMembersFields(Decoder& decoder, std::uint32_t version, Membership& members) {
  decoder(members);
  members.version = version;
  if (version < 2 || decoder.rest().empty()) return true;
  decoder(members.revision, members.sharding);
  if (members.sharding) return members.revision == 0 && members.sharding->layout.is_valid();
  for (Member& member : members.members) decoder(member.generation);
  return members.revision != 0 && std::ranges::all_of(members.members, [&](const Member& member) {
           return member.generation >= 1 && member.generation <= members.revision;
         });
}

}  // namespace

bool ForwardResult::has_valid_tickets() const {
  return tickets.empty() ||
         (replies && commands > 0 && std::ranges::all_of(tickets, &ReceiptTicket::is_valid));
}

Payload EncodeEntry(const Entry& entry) {
  std::string bytes;
  bytes.reserve(entry.batch.size() + 64);
  Encoder encoder(bytes);
  const std::uint32_t version = VersionOfEntry(entry);
  encoder(version, entry);
  if (version > kFirstVersion) encoder(entry.watched);
  if (version > kShardsVersion) {
    encoder(entry.cleaned);
    EncodeEntryExtensions(encoder, entry);
  } else if (entry.seal || entry.empties_root || !entry.cleaned.empty()) {
    encoder(entry.seal, entry.empties_root);
    if (!entry.cleaned.empty()) encoder(entry.cleaned);
    if (entry.seal) EncodeEntryExtensions(encoder, entry);
  }
  return std::make_shared<const std::string>(std::move(bytes));
}

Result<Entry> DecodeEntry(std::string_view payload) {
  return payload.empty() ? Entry() : DecodeVersioned(payload, DecodeEntryFields);
}

Payload EncodeMembers(const Membership& members) {
  std::string bytes;
  Encoder encoder(bytes);
  encoder(members.version, members);
  if (members.revision != 0 || members.sharding) encoder(members.revision, members.sharding);
  for (const Member& member : members.members) {
    if (members.revision != 0) encoder(member.generation);
  }
  return std::make_shared<const std::string>(std::move(bytes));
}

Result<Membership> DecodeMembers(std::string_view payload) {
  return DecodeVersioned(payload, DecodeMembersFields);
}

Result<ShardLife> LifeAfter(const LogEntry& entry, ShardLife before) {
  const std::string_view payload = *entry.payload;
  if (entry.kind != EntryKind::kData || payload.empty() || payload.front() == kFirstVersion ||
      payload.front() == kReceiptsVersion || payload.front() == kDetailsVersion)
    return before;
  ASSIGN_OR_RETURN(const Entry content, DecodeEntry(payload));
  if (content.empties_root) return ShardLife::kRetired;
  return content.seal ? ShardLife::kSealed : before;
}

std::uint64_t TimeOf(const LogEntry& entry) {
  std::uint32_t version = 0;
  std::uint64_t time_ms = 0;
  Decoder decoder(*entry.payload);
  decoder(version, time_ms);
  return entry.kind == EntryKind::kData && decoder.ok() ? time_ms : 0;
}

}  // namespace beachdb::cluster
