#include "history/key_replay.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/try.h"
#include "format/file_names.h"
#include "history/base_copy.h"
#include "kv/expiry.h"
#include "types/body_keys.h"

namespace beachdb::history {
namespace {

// The outcome of a spooled batch: first the ranges are deleted, and then the keys are written.
struct NetWrites {
  explicit NetWrites(std::string_view batch) {
    BatchReader reader(batch);
    for (BatchOp op{}; reader.Next(op);) {
      if (op.kind == Kind::kDeleteRange) {
        keys.erase(keys.lower_bound(op.key), keys.lower_bound(op.value));
        ranges.push_back(op);
      } else if (service::IsClientKey(op.key)) {
        keys.insert_or_assign(op.key, op);
      }
    }
  }

  std::vector<BatchOp> ranges;
  std::map<std::string_view, BatchOp> keys;
};

}  // namespace

Result<EndsByShard> KeyReplay::Run(const EffectVisitor& visit, const BatchVisitor& also) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file,
                   reading_.source().environment->file_system().Open(
                       JoinPath(directory_, "key-writes"), OpenMode::kCreate));
  spool_.emplace(std::move(file));
  const auto spool = [&](const Commit& commit, std::string_view batch) -> Status {
    RETURN_IF_ERROR(SpoolBatch(commit, batch));
    return also ? also(commit, batch) : OkStatus();
  };
  ASSIGN_OR_RETURN(EndsByShard ends, ReadFamilyLogs(reading_, family_, base_, spool));
  if (!interval_has_writes_) return ends;
  reading_.progress.stage = Progress::Stage::kCompareKeys;
  RETURN_IF_ERROR(ReachStart());
  RETURN_IF_ERROR(
      VisitSpool(&SpooledLog::during, [&](const Commit& commit, std::string_view batch) {
        return ApplyAndJudge(commit, batch, visit);
      }));
  return ends;
}

Status KeyReplay::SpoolBatch(const Commit& commit, std::string_view batch) {
  const Ownership& owner = family_.logs.at(commit.shard).owner;
  std::string kept(kBatchHeaderSize, '\0');
  bool concerns_keys = false;
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind == Kind::kDeleteRange) {
      if (matcher_.Narrow(op.key, op.value, owner).empty()) continue;
      concerns_keys = true;
      interval_deletes_ranges_ |= commit.is_in_interval;
    } else if (op.kind != Kind::kGuard && matcher_.Matches(op.key, owner)) {
      concerns_keys = true;
      if (values_ == types::ScanValues::kSkip && op.kind != Kind::kPutMarked)
        op.value = op.value.substr(0, IsExpiring(op.kind) ? kExpirySize : 0);
    } else if (!op.key.starts_with(types::kCleanupPrefix)) {  // The EffectJudge needs those.
      continue;
    }
    RETURN_IF_ERROR(AppendBatchOp(kept, op));
  }
  if (!concerns_keys) return OkStatus();
  has_writes_at_start_ |= !commit.is_in_interval && commit.at.time_ms == family_.from_ms;
  interval_has_writes_ |= commit.is_in_interval;
  return spool_->Append(commit, kept, spooled_[commit.shard].ExtentOf(commit));
}

Status KeyReplay::VisitSpool(Spool::Extent SpooledLog::*part, const BatchVisitor& visit) {
  for (const auto& log : spooled_)
    RETURN_IF_ERROR(spool_->Visit(reading_, log.second.*part, visit));
  return OkStatus();
}

Status KeyReplay::ReachStart() {
  ASSIGN_OR_RETURN(state_, OpenScratchDb(reading_.source(), directory_, "keys"));
  ASSIGN_OR_RETURN(Db keys, OpenScratchDb(reading_.source(), directory_, "written"));
  ASSIGN_OR_RETURN(Db ranges, OpenScratchDb(reading_.source(), directory_, "ranges"));
  RETURN_IF_ERROR(NoteWrittenKeys(keys, ranges));
  RETURN_IF_ERROR(CopyFromBase(keys, ranges));
  RETURN_IF_ERROR(ApplyEarlierBatches(keys));
  start_.emplace(state_->GetSnapshot());
  return OkStatus();
}

// `ranges` maps the start of each deleted range to its end.
Status KeyReplay::NoteWrittenKeys(Db& keys, Db& ranges) {
  BatchingWriter writer(keys);
  const auto note = [&](const Commit& commit, std::string_view batch) -> Status {
    const NetWrites writes(batch);
    for (const auto& entry : writes.keys) RETURN_IF_ERROR(writer.Put({entry.first, ""}));
    const Ownership& owner = family_.logs.at(commit.shard).owner;
    for (const BatchOp& op : writes.ranges) {
      for (const service::KeyRange& range : matcher_.Narrow(op.key, op.value, owner)) {
        ASSIGN_OR_RETURN(const std::optional<std::string> known, ranges.Get(range.from));
        if (!known || *known < range.to) RETURN_IF_ERROR(ranges.Put(range.from, range.to));
      }
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(VisitSpool(&SpooledLog::during, note));
  return writer.Flush();
}

Status KeyReplay::CopyFromBase(const Db& keys, const Db& ranges) {
  BaseCopy copy(reading_, base_, *state_, values_);
  std::string reached;
  RETURN_IF_ERROR(VisitAll(reading_, ranges, [&](std::string_view from, std::string_view to) {
    if (to <= reached) return OkStatus();
    const service::KeyRange range{std::max(std::string(from), reached), std::string(to)};
    reached = to;
    return copy.AddRange(range, [this](std::string_view key) {
      return matcher_.Matches(key, family_.root().owner);
    });
  }));
  RETURN_IF_ERROR(VisitAll(reading_, keys, [&](std::string_view key, std::string_view /*value*/) {
    return copy.AddKey(key);
  }));
  return copy.Finish();
}

Status KeyReplay::ApplyEarlierBatches(const Db& keys) {
  BatchingWriter writer(*state_);
  const auto apply = [&](const Commit& commit, std::string_view batch) -> Status {
    BatchReader reader(batch);
    for (BatchOp op{}; reader.Next(op);) {
      if (op.kind == Kind::kDeleteRange) {
        RETURN_IF_ERROR(writer.Flush());
        RETURN_IF_ERROR(DeleteOwnKeys(commit, op, {}));
        continue;
      }
      ASSIGN_OR_RETURN(const std::optional<std::string> written, keys.Get(op.key));
      if (written || interval_deletes_ranges_) RETURN_IF_ERROR(writer.Apply(op));
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(VisitSpool(&SpooledLog::before, apply));
  return writer.Flush();
}

Status KeyReplay::ApplyAndJudge(const Commit& commit, std::string_view batch,
                                const EffectVisitor& visit) {
  const NetWrites writes(batch);
  const EffectJudge judge(batch, commit.at.expiry_now_ms());
  const auto report = [&](std::string_view key, const KeyRecord& before,
                          const KeyRecord& after) -> Status {
    ASSIGN_OR_RETURN(const std::optional<Effect> effect, judge.Judge(before, after));
    return effect ? visit(commit, key, *effect) : OkStatus();
  };
  for (const auto& [key, op] : writes.keys) {
    KeyLookup before{key};
    state_->LookupKeys({&before, 1});
    RETURN_IF_ERROR(before.status);
    RETURN_IF_ERROR(report(key, RecordOf(before), RecordOf(op)));
  }
  for (const BatchOp& op : writes.ranges) {
    RETURN_IF_ERROR(DeleteOwnKeys(commit, op, [&](const types::Record& old) {
      return writes.keys.contains(old.key) ? OkStatus() : report(old.key, old, std::nullopt);
    }));
  }
  BatchingWriter writer(*state_);
  for (const auto& entry : writes.keys) RETURN_IF_ERROR(writer.Apply(entry.second));
  return writer.Flush();
}

Status KeyReplay::DeleteOwnKeys(const Commit& commit, const BatchOp& op,
                                const RecordVisitor& visit) {
  const Ownership& owner = family_.logs.at(commit.shard).owner;
  BatchingWriter writer(*state_);
  Iterator at = state_->NewIterator({.fill_cache = false, .lower = op.key, .upper = op.value});
  at.SkipValues();
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    RETURN_IF_ERROR(reading_.Step());
    if (!service::IsClientKey(at.key()) || !owner.Owns(at.key())) continue;
    if (visit) RETURN_IF_ERROR(visit({at.key(), at.value(), at.expires_at_ms(), at.marked()}));
    RETURN_IF_ERROR(writer.Apply({Kind::kDelete, at.key(), {}}));
  }
  RETURN_IF_ERROR(at.status());
  return writer.Flush();
}

}  // namespace beachdb::history
