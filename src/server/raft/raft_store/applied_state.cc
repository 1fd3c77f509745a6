#include "raft_store/applied_state.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"
#include "kv/batch_format.h"
#include "server_base/clock_records.h"
#include "server_base/codec.h"

namespace beachdb::cluster {
namespace {

// The value of the key that every applied batch rewrites.
struct Progress {
  std::uint32_t version = kFirstVersion;
  ClusterId cluster = 0;
  std::uint64_t term = 0;
  std::uint64_t time_ms = 0;

  static void Fields(auto& self, auto& visit) {
    visit(self.version, self.cluster, self.term, self.time_ms);
  }
};

std::string ProgressKey() { return std::string(kStatePrefix) + "progress"; }
std::string MembersKey() { return std::string(kStatePrefix) + "members"; }
std::string ShardKey() { return std::string(kStatePrefix) + "shard"; }
std::string SealKey() { return std::string(kStatePrefix) + "seal"; }

// Returns whether the valid batch of an entry must wait while the disk is full.
bool AddsData(std::string_view batch) {
  bool has_put = false;
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.key == kRemovalKey) return false;
    const bool deletes = op.kind == Kind::kDelete || op.kind == Kind::kDeleteRange;
    has_put = has_put || (!deletes && !op.key.starts_with(kStatePrefix));
  }
  return has_put;
}

// Collects the effects of consecutive entries.
struct Effects {
  Status Add(const LogEntry& entry);
  Status AddWrites(std::string_view bytes);
  Status AddSeal(const Seal& content, std::uint64_t index);
  Status EmptyRoot();

  const AppliedState& before;
  Progress progress{kFirstVersion, before.cluster, before.position.term, before.time_ms};
  std::optional<SealRecord> seal = before.seal;
  std::optional<Membership> members = {};  // is set if they have changed
  WriteBatch batch = {};
  bool has_writes = false;
  bool adds_data = false;
};

Status Effects::Add(const LogEntry& entry) {
  progress.term = entry.term;
  if (entry.kind == EntryKind::kMembers) {
    ASSIGN_OR_RETURN(members, DecodeMembers(*entry.payload));
    return batch.Put(MembersKey(), *entry.payload);
  }
  ASSIGN_OR_RETURN(const Entry data, DecodeEntry(*entry.payload));
  if (seal && (data.seal || !data.batch.empty()))
    return Error(Code::kCorruption, "the entry changes a shard after its seal");
  if (data.empties_root) return EmptyRoot();
  // A later time would let compactions drop keys before the children are made.
  if (!seal) progress.time_ms = std::max(progress.time_ms, data.time_ms);
  if (!data.batch.empty()) RETURN_IF_ERROR(AddWrites(data.batch));
  return data.seal ? AddSeal(*data.seal, entry.index) : OkStatus();
}

Status Effects::AddWrites(std::string_view bytes) {
  ASSIGN_OR_RETURN(WriteBatch writes, WriteBatch::FromBytes(std::string(bytes)));
  has_writes = true;
  adds_data = adds_data || AddsData(bytes);
  if (!batch.empty()) return batch.Append(writes);
  batch = std::move(writes);
  return OkStatus();
}

Status Effects::AddSeal(const Seal& content, std::uint64_t index) {
  seal = {content, index, progress.time_ms, (members ? *members : before.members).members};
  // The record has no generations, because the children start with new ones.
  for (Member& member : seal->members) member.generation = 0;
  return batch.Put(SealKey(), Encode(*seal));
}

// A full disk accepts this batch, because its only puts are under kStatePrefix.
Status Effects::EmptyRoot() {
  constexpr std::string_view kFirstKey("\0", 1);
  constexpr std::string_view kEndOfServerKeys = "\xff\xff\xff";
  if (!seal || before.shard)
    return Error(Code::kCorruption, "the entry empties a shard that is not the sealed root");
  seal->is_retired = true;
  RETURN_IF_ERROR(batch.DeleteRange(kFirstKey, kStatePrefix));
  RETURN_IF_ERROR(batch.DeleteRange(kStateEnd, kEndOfServerKeys));
  return batch.Put(SealKey(), Encode(*seal));
}

// Adds the state to `batch`, and writes the batch.
Status WriteStateWith(WriteBatch& batch, Db& db, const AppliedState& state) {
  const Progress progress{kFirstVersion, state.cluster, state.position.term, state.time_ms};
  RETURN_IF_ERROR(batch.Put(ProgressKey(), Encode(progress)));
  RETURN_IF_ERROR(batch.Put(MembersKey(), *EncodeMembers(state.members)));
  if (state.shard) RETURN_IF_ERROR(batch.Put(ShardKey(), Encode(*state.shard)));
  if (state.seal) RETURN_IF_ERROR(batch.Put(SealKey(), Encode(*state.seal)));
  return db.Write(batch, {.applied_index = state.position.index});
}

}  // namespace

Result<AppliedState> ReadAppliedState(const Db& db) {
  ASSIGN_OR_RETURN(const auto values,
                   db.MultiGet({ProgressKey(), MembersKey(), ShardKey(), SealKey()}));
  if (!values[0] && !values[1]) return AppliedState();
  ASSIGN_OR_RETURN(Membership members,
                   DecodeMembers(values[1].value_or("")).WithContext("the stored members: "));
  const std::optional<Progress> progress = Decode<Progress>(values[0].value_or(""));
  std::optional<ShardRecord> shard = Decode<ShardRecord>(values[2].value_or(""));
  std::optional<SealRecord> seal = Decode<SealRecord>(values[3].value_or(""));
  const bool has_shard = shard && IsShardNumber(shard->number) && shard->layout.is_valid();
  const bool has_seal = seal && seal->seal.is_valid();
  if (!progress || (values[2] && !has_shard) || (values[3] && !has_seal))
    return Error(Code::kCorruption, "the stored state of the cluster is malformed");
  return AppliedState{progress->cluster, {db.AppliedIndex(), progress->term},
                      progress->time_ms, std::move(members),
                      std::move(shard),  std::move(seal)};
}

Status WriteAppliedState(Db& db, const AppliedState& state) {
  WriteBatch batch;
  return WriteStateWith(batch, db, state);
}

Status ResetAppliedState(Db& db, const AppliedState& state) {
  WriteBatch batch;
  ASSIGN_OR_RETURN(const std::optional<std::string> lead, db.Get(kClockLeadKey));
  RETURN_IF_ERROR(batch.DeleteRange(kStatePrefix, kStateEnd));
  if (lead) RETURN_IF_ERROR(batch.Put(kClockLeadKey, *lead));
  return WriteStateWith(batch, db, state);
}

Status ApplyEntries(Db& db, std::span<const LogEntry> entries, AppliedState& state) {
  CHECK(entries.front().index == state.position.index + 1);
  Effects effects{state};
  for (const LogEntry& entry : entries) {
    if (const Status added = effects.Add(entry); !added.ok())
      return added.error().WithContext(fmt::format("entry {}: ", entry.index));
  }
  RETURN_IF_ERROR(effects.batch.Put(ProgressKey(), Encode(effects.progress)));
  if (effects.has_writes && !effects.adds_data) effects.batch.CountAsDeletion();
  RETURN_IF_ERROR(db.Write(effects.batch, {.applied_index = entries.back().index}));
  state.position = {entries.back().index, effects.progress.term};
  state.time_ms = effects.progress.time_ms;
  if (effects.members) state.members = *std::move(effects.members);
  state.seal = std::move(effects.seal);
  return OkStatus();
}

}  // namespace beachdb::cluster
