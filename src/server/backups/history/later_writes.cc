#include "history/later_writes.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "archive/restore/segment_chain.h"
#include "archive/restore/time_search.h"
#include "archive/shard_logs.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "history/catalog_replay.h"
#include "history/effect.h"
#include "history/interval_plan.h"
#include "history/scratch.h"
#include "server_base/cleanup_note.h"
#include "server_base/recovery_note.h"

namespace beachdb::history {
namespace {

Ownership OwnershipIn(const archive::ShardTree& tree, cluster::ShardNumber shard) {
  const archive::LogDescription* const settings = tree.FindSettings();
  Ownership owner(settings != nullptr ? settings->layout.value_or(cluster::Layout())
                                      : cluster::Layout());
  owner.Add(shard);
  return owner;
}

Result<archive::ArchivePosition> PositionOfMoment(const Reading& reading,
                                                  const archive::ShardTree& tree,
                                                  const archive::Moment& moment) {
  const std::uint64_t* const time_ms = std::get_if<std::uint64_t>(&moment);
  if (time_ms == nullptr) return std::get<archive::ArchivePosition>(moment);
  ASSIGN_OR_RETURN(
      const std::vector<archive::ArchivePosition> found,
      archive::PositionsAtTime(reading.store(), *reading.source().network, tree, *time_ms));
  if (found.empty()) return GapInInterval(*time_ms);
  return found.front();
}

}  // namespace

Status LaterWrites::Start(const Interval& interval, const std::string& directory) {
  RETURN_IF_ERROR(reading_.Start());
  ASSIGN_OR_RETURN(const IntervalPlan plan, PlanInterval(reading_, interval, matcher_));
  timeline_ = plan.to->timeline;
  const archive::ShardTree tree(reading_.logs(), timeline_);
  ASSIGN_OR_RETURN(const auto end, PositionOfMoment(reading_, tree, *interval.to));
  const auto* const begin = std::get_if<archive::ArchivePosition>(&interval.from);
  for (const auto& [shard, position] : end.shards) {
    Ownership owner = OwnershipIn(tree, shard);
    const bool is_unchanged =
        begin != nullptr && begin->shards.contains(shard) && begin->shards.at(shard) == position;
    if (is_unchanged || !matcher_.MayMatch(owner)) continue;
    const archive::LogCatalog catalog(reading_.store(), archive::LogOfShard(timeline_, shard));
    ASSIGN_OR_RETURN(const auto covering, catalog.Covering(position));
    cursors_.emplace(shard, Cursor{std::move(owner),
                                   {.position = position,
                                    .segment = covering ? covering->after.position : position}});
  }
  ASSIGN_OR_RETURN(traces_, OpenScratchDb(reading_.source(), directory, "later"));
  return CatchUp(reading_.logs());
}

Status LaterWrites::CatchUp(std::span<const archive::LogSurvey> logs) {
  const archive::ShardTree tree(logs, timeline_);
  // A parent precedes its children.
  for (const auto& [shard, log] : tree.logs()) {
    if (!log->head || !archive::HasShardOrAncestor(cursors_, shard)) continue;
    if (!cursors_.contains(shard)) {
      Ownership owner = OwnershipIn(tree, shard);
      if (!matcher_.MayMatch(owner)) continue;
      cursors_.emplace(shard, Cursor{std::move(owner), {}});
    }
    Cursor& cursor = cursors_.at(shard);
    if (cursor.reached.position < log->head->last.position) RETURN_IF_ERROR(ReadLog(*log, cursor));
  }
  return OkStatus();
}

archive::ArchivePosition LaterWrites::position() const {
  archive::ArchivePosition all{timeline_};
  for (const auto& [shard, cursor] : cursors_) {
    for (cluster::ShardNumber above = shard; above > cluster::kRootShard;)
      all.shards.erase(above = cluster::ParentOf(above));
    all.shards[shard] = cursor.reached.position;
  }
  return all;
}

Status LaterWrites::ReadLog(const archive::LogSurvey& log, Cursor& cursor) {
  archive::LogSurvey survey = log;
  survey.bases = {cursor.reached};
  archive::SegmentChain chain({reading_.store(), log.description.id}, *reading_.source().network,
                              survey, cursor.reached, reading_.source().read_ahead_bytes);
  for (;;) {
    RETURN_IF_ERROR(reading_.Report());
    ASSIGN_OR_RETURN(std::optional<archive::ChainLink> link, chain.Next());
    if (!link) return OkStatus();
    if (link->problem) {
      lacks_writes_ = true;
      RETURN_IF_ERROR(reading_.NoteIncomplete(
          link->problem->message + "; a key that was written and changed back there is unknown"));
      if (link->last == UINT64_MAX) return OkStatus();
      cursor.reached = {.position = link->last, .segment = link->last};
      continue;
    }
    if (link->gap) RETURN_IF_ERROR(NoteGap(*link->gap, cursor));
    for (archive::BatchView batch; link->segment && link->segment->Next(batch);) {
      if (batch.position <= link->after) continue;
      RETURN_IF_ERROR(archive::DecodeArchivedBatch(link->segment->header(), batch));
      RETURN_IF_ERROR(AddBatch(archive::ShardOfLog(log.description.id), batch, cursor));
    }
    const archive::SegmentHeader& header = link->gap ? *link->gap : link->segment->header();
    cursor.reached = {.position = link->last, .segment = header.after.position};
  }
}

Status LaterWrites::NoteGap(const archive::SegmentHeader& gap, const Cursor& cursor) {
  constexpr std::uint64_t kPauseOfRecoveryMsMax = 60'000;
  if (archive::IsOrigin(gap)) return OkStatus();
  lacks_writes_ = true;
  const std::string text = fmt::format(
      "the archive has a gap that ends at {}, so a key that was written and changed back in that "
      "gap looks untouched",
      TimeText(gap.last_time_ms));
  // A recovery that has filled the disk leaves such a gap, and must be able to finish.
  if (!cursor.recovery_ms || *cursor.recovery_ms + kPauseOfRecoveryMsMax < gap.previous_time_ms)
    return reading_.NoteIncomplete(text);
  reading_.Warn(text);
  return OkStatus();
}

Status LaterWrites::AddBatch(cluster::ShardNumber shard, const archive::BatchView& batch,
                             Cursor& cursor) {
  using enum WriteTrace::Event::Kind;
  std::vector<BatchOp> ops;
  BatchReader reader(batch.bytes);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind != Kind::kGuard) ops.push_back(op);
  }
  const EffectJudge judge(batch.bytes, UINT64_MAX);
  // The notes follow the writes that they describe, and only the last write of a key counts.
  std::set<std::string_view, std::less<>> notes;
  std::set<std::string_view> seen;
  bool has_cleanups = false;
  for (auto op = ops.rbegin(); op != ops.rend(); ++op) {
    has_cleanups = has_cleanups || CountOfCleanupNote(op->key) > 0;
    if (op->key.starts_with(kRecoveryNotePrefix)) {
      notes.insert(op->key);
      cursor.recovery_ms = batch.time_ms;
    } else if (WritesOwnDefinition(*op, shard, cursor.owner)) {
      if (op->kind == Kind::kDeleteRange) {
        AddRange({std::string(op->key), std::string(op->value)}, batch.time_ms);
      } else {
        RETURN_IF_ERROR(AddEvent(op->key, {kWrite, batch.time_ms}));
      }
    } else if (op->kind == Kind::kDeleteRange) {
      for (service::KeyRange& range : matcher_.Narrow(op->key, op->value, cursor.owner))
        AddRange(std::move(range), batch.time_ms);
    } else if (matcher_.Matches(op->key, cursor.owner) && seen.insert(op->key).second) {
      const KeyRecord record = RecordOf(*op);
      WriteTrace::Event event{kWrite, batch.time_ms, EndOfLife(record)};
      if (!notes.empty() && notes.contains(RecoveryNoteKey(op->key))) {
        event.kind = kRecovery;
      } else if (record ? judge.MayBeUpkeep(*record) : has_cleanups) {
        event.kind = record ? kUpkeep : kCleanup;
      }
      RETURN_IF_ERROR(AddEvent(op->key, event));
    }
  }
  return OkStatus();
}

void LaterWrites::AddRange(service::KeyRange keys, std::uint64_t time_ms) {
  const DeletedRange& range = ranges_.emplace_back(DeletedRange{std::move(keys), time_ms});
  range_index_.Add(range.keys.from, range.keys.to, ranges_.size() - 1);
}

Result<WriteTrace> LaterWrites::TraceOf(std::string_view key) const {
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes, traces_->Get(key));
  return WriteTrace(bytes.value_or(""));
}

Status LaterWrites::AddEvent(std::string_view key, const WriteTrace::Event& event) {
  ASSIGN_OR_RETURN(WriteTrace trace, TraceOf(key));
  return trace.Add(event) ? traces_->Put(key, trace.bytes()) : OkStatus();
}

Result<WriteTrace::Verdict> LaterWrites::Judge(std::string_view key, TracedRecord start) {
  if (const service::RangeIndex::Number range = range_index_.Find(key))
    return WriteTrace::Verdict{.written_ms = ranges_[*range].time_ms, .is_range_deleted = true};
  ASSIGN_OR_RETURN(const WriteTrace trace, TraceOf(key));
  return trace.Judge(start);
}

Status LaterWrites::NoteReplacement(std::string_view key, TracedRecord start) {
  ASSIGN_OR_RETURN(WriteTrace trace, TraceOf(key));
  return trace.AddReplacement(start) ? traces_->Put(key, trace.bytes()) : OkStatus();
}

Result<std::map<std::string, WriteTrace::Race>> LaterWrites::FindRaces() {
  std::map<std::string, WriteTrace::Race> races;
  RETURN_IF_ERROR(VisitAll(reading_, *traces_, [&](std::string_view key, std::string_view bytes) {
    if (const auto race = WriteTrace(std::string(bytes)).FindRace()) races.emplace(key, *race);
    return OkStatus();
  }));
  return races;
}

}  // namespace beachdb::history
