#include "raft_store/applied_state.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"
#include "cluster/codec.h"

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

// Adds the effects of one entry to `batch`, and notes them in `progress` and `members`.
Status AddEntry(const LogEntry& entry, WriteBatch& batch, Progress& progress,
                std::optional<Membership>& members) {
  progress.term = entry.term;
  if (entry.kind == EntryKind::kMembers) {
    ASSIGN_OR_RETURN(members, DecodeMembers(*entry.payload));
    return batch.Put(MembersKey(), *entry.payload);
  }
  ASSIGN_OR_RETURN(const Entry data, DecodeEntry(*entry.payload));
  progress.time_ms = std::max(progress.time_ms, data.time_ms);
  if (data.batch.empty()) return OkStatus();
  ASSIGN_OR_RETURN(WriteBatch writes, WriteBatch::FromBytes(std::string(data.batch)));
  if (!batch.empty()) return batch.Append(writes);
  batch = std::move(writes);
  return OkStatus();
}

}  // namespace

Result<AppliedState> ReadAppliedState(const Db& db) {
  ASSIGN_OR_RETURN(const auto values, db.MultiGet({ProgressKey(), MembersKey()}));
  if (!values[0] && !values[1]) return AppliedState();
  ASSIGN_OR_RETURN(Membership members,
                   DecodeMembers(values[1].value_or("")).WithContext("the stored members: "));
  const std::optional<Progress> progress = Decode<Progress>(values[0].value_or(""));
  if (!progress) return Error(Code::kCorruption, "the stored state of the cluster is malformed");
  return AppliedState{progress->cluster,
                      {db.AppliedIndex(), progress->term},
                      progress->time_ms,
                      std::move(members)};
}

Status WriteAppliedState(Db& db, const AppliedState& state) {
  const Progress progress{kFirstVersion, state.cluster, state.position.term, state.time_ms};
  return BatchBuilder()
      .Put(ProgressKey(), Encode(progress))
      .Put(MembersKey(), *EncodeMembers(state.members))
      .WriteTo(db, {.applied_index = state.position.index});
}

Status ApplyEntries(Db& db, std::span<const LogEntry> entries, AppliedState& state) {
  CHECK(entries.front().index == state.position.index + 1);
  WriteBatch batch;
  Progress progress{kFirstVersion, state.cluster, state.position.term, state.time_ms};
  std::optional<Membership> members;
  for (const LogEntry& entry : entries) {
    if (const Status added = AddEntry(entry, batch, progress, members); !added.ok())
      return added.error().WithContext(fmt::format("entry {}: ", entry.index));
  }
  RETURN_IF_ERROR(batch.Put(ProgressKey(), Encode(progress)));
  RETURN_IF_ERROR(db.Write(batch, {.applied_index = entries.back().index}));
  state.position = {entries.back().index, progress.term};
  state.time_ms = progress.time_ms;
  if (members) state.members = *std::move(members);
  return OkStatus();
}

}  // namespace beachdb::cluster
