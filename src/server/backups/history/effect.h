// Decides what a batch has done to a key, from the key's records before and after it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "beachdb/db.h"
#include "kv/batch_format.h"
#include "types/records.h"

namespace beachdb::history {

enum class Effect : std::uint8_t {
  kCreated,
  kChanged,  // The key was written, possibly with the value that it had.
  kDeleted,
  kExpired,  // The record of an expired key was deleted.
  kSwept,    // The sweeper has deleted the records of expired or removed elements.
};

std::string_view NameOf(Effect effect);

// The record under a client's key, which may have expired.
using KeyRecord = std::optional<types::Record>;

// Returns the record that a put or a delete leaves. It points into the operation.
KeyRecord RecordOf(const BatchOp& op);
// Returns the record that a lookup has found. It points into the lookup.
KeyRecord RecordOf(const KeyLookup& lookup);
// Returns the time of the expiry clock at which the key disappears. It is 0 without a record, and
// UINT64_MAX without a TTL.
std::uint64_t EndOfLife(const KeyRecord& record);
// Returns whether clients see the record at this time of the expiry clock.
bool IsLive(const KeyRecord& record, std::uint64_t now_ms);

// Judges the writes of one validated batch.
class EffectJudge {
 public:
  EffectJudge(std::string_view batch, std::uint64_t expiry_now_ms);

  // Returns nullopt if the key has existed neither before nor after the batch.
  Result<std::optional<Effect>> Judge(const KeyRecord& before, const KeyRecord& after) const;
  // Returns whether the sweeper or an idle consumer of a stream may have written the record.
  bool MayBeUpkeep(const types::Record& record) const;

 private:
  Result<bool> IsSweep(const types::Record& before, const types::Record& after) const;

  const std::uint64_t now_ms_;
  std::map<std::uint64_t, Kind> due_cleanups_;  // the batch's writes of requests, by body ID
};

}  // namespace beachdb::history
