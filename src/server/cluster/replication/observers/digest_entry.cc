#include "replication/observers/digest_entry.h"

#include <algorithm>

#include "base/try.h"
#include "beachdb/write_batch.h"
#include "protocol/batch_steps.h"
#include "replication/messages.h"
#include "service/keyspace.h"
#include "service/notify/tracking.h"
#include "service/shard.h"
#include "service/sharded/ownership.h"

namespace beachdb::cluster {
namespace {

bool WantsMessage(DigestFilter filter, const Entry::Message& message) {
  return filter.names == nullptr ||
         (message.is_sharded ? filter.names->shard_channels : filter.names->channels)
             .Matches(message.channel);
}

bool WantsKey(DigestFilter filter, std::string_view stored) {
  return filter.names == nullptr || filter.names->keys.Matches(service::ClientKey(stored));
}

bool WantsWrite(DigestFilter filter, const protocol::BatchStep& step) {
  return service::IsTrackable(step.key) &&
         (step.what == protocol::BatchStep::What::kDeleteRange || WantsKey(filter, step.key));
}

Status AddWithoutValue(const protocol::BatchStep& step, const service::Shard& shard,
                       WriteBatch& keys) {
  using What = protocol::BatchStep::What;
  if (step.what == What::kDeleteRange)
    return service::IsForeignRange(shard, step.key) ? OkStatus()
                                                    : keys.DeleteRange(step.key, step.value);
  if (!shard.Owns(step.key)) return OkStatus();
  if (step.what == What::kDelete) return keys.Delete(step.key);
  return step.expires_at_ms == 0 ? keys.Put(step.key, "")
                                 : keys.PutExpiringMs(step.key, "", step.expires_at_ms);
}

}  // namespace

bool HasWantedName(const Entry& entry, DigestFilter filter) {
  const auto is_wanted = [&](const Entry::Message& message) {
    return WantsMessage(filter, message);
  };
  if (std::ranges::any_of(entry.messages, is_wanted)) return true;
  if (!filter.wants_keys || entry.batch.empty()) return false;
  if (filter.names == nullptr || filter.names->keys.matches_everything()) return true;
  bool has_key = false;
  protocol::VisitWrites(entry.batch, [&](const protocol::BatchStep& step) {
    has_key = has_key || WantsWrite(filter, step);
  });
  return has_key;
}

Result<Payload> ReduceEntry(Entry entry, DigestFilter filter, const service::Shard& shard) {
  std::erase_if(entry.forwards,
                [&](const ForwardResult& result) { return result.id.process != filter.process; });
  std::erase_if(entry.watched,
                [&](const WatchedKey& key) { return key.process != filter.process; });
  std::erase_if(entry.messages,
                [&](const Entry::Message& message) { return !WantsMessage(filter, message); });
  std::erase_if(entry.cleaned, [&](std::string_view key) { return !WantsKey(filter, key); });
  WriteBatch keys;
  Status added;
  if (filter.wants_keys && !entry.batch.empty()) {
    protocol::VisitWrites(entry.batch, [&](const protocol::BatchStep& step) {
      if (added.ok() && WantsWrite(filter, step)) added = AddWithoutValue(step, shard, keys);
    });
  }
  RETURN_IF_ERROR(added);
  if (entry.forwards.empty() && entry.messages.empty() && keys.empty()) return Payload();
  entry.batch = keys.empty() ? std::string_view() : keys.bytes();
  if (keys.empty()) entry.cleaned.clear();
  entry.compare.reset();
  entry.date_ms = 0;
  return EncodeEntry(entry);
}

Result<Entry> DecodeReducedEntry(std::string_view payload) {
  ASSIGN_OR_RETURN(Entry entry, DecodeEntry(payload));
  if (entry.batch.empty()) return entry;
  RETURN_IF_ERROR(protocol::VisitBatch(
      entry.batch, [](const protocol::BatchStep& /*step*/) { return OkStatus(); }));
  return entry;
}

}  // namespace beachdb::cluster
