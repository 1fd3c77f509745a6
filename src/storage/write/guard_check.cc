#include "write/guard_check.h"

#include <iterator>
#include <string>
#include <utility>

#include "base/epoch.h"
#include "base/strings.h"
#include "base/try.h"
#include "read/point_reader.h"
#include "write/find_change.h"

namespace beachdb {
namespace {

Error Conflict(std::string_view key, const char* what) {
  return Error(Code::kConflict, "key '" + EscapeBytes(key) + "' " + what +
                                    ": nothing was written; read it again, then retry");
}

Status CompareWithGuard(std::string_view key, const Guard& guard, const KeyState& state,
                        Seqno seqno) {
  switch (guard.condition) {
    case Guard::Condition::kAbsent:
      if (state.exists) return Conflict(key, "has a value, and must have none");
      break;
    case Guard::Condition::kEqual:
      if (!state.exists) return Conflict(key, "has no value, and must have the expected one");
      if (state.value != guard.value) return Conflict(key, "has another value");
      break;
    case Guard::Condition::kUnchanged:
      if (seqno > guard.seqno) return Conflict(key, "was written since the snapshot");
      break;
    case Guard::Condition::kVersion:
      if ((state.exists ? seqno : 0) != guard.seqno) {
        return Conflict(key, "was written, or has expired, since the snapshot");
      }
      break;
  }
  return OkStatus();
}

}  // namespace

void GuardCheck::Include(std::string_view batch) {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op); ++operations_) {
    switch (op.kind) {
      case Kind::kDelete:
      case Kind::kPut:
      case Kind::kPutExpiring:
      case Kind::kPutExpiringMs:
      case Kind::kPutMarked:
        newest_.insert_or_assign(op.key, Written{op, operations_});
        break;
      case Kind::kDeleteRange:
        IncludeRange(op);
        break;
      case Kind::kGuard:
        break;
    }
  }
}

void GuardCheck::IncludeRange(const BatchOp& op) {
  const Written* const after = FindRange(op.value);
  const auto end =
      ranges_.try_emplace(op.value, after != nullptr ? std::optional(*after) : std::nullopt).first;
  const auto begin = ranges_.insert_or_assign(op.key, Written{op, operations_}).first;
  ranges_.erase(std::next(begin), end);
}

Status GuardCheck::Check(std::string_view batch) const {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op) && op.kind == Kind::kGuard;) {
    RETURN_IF_ERROR(CheckGuard(op.key, DecodeGuard(op.value)));
  }
  return OkStatus();
}

const GuardCheck::Written* GuardCheck::FindRange(std::string_view key) const {
  const auto next = ranges_.upper_bound(key);
  if (next == ranges_.begin()) return nullptr;
  const std::optional<Written>& range = std::prev(next)->second;
  return range.has_value() ? &*range : nullptr;
}

const GuardCheck::Written* GuardCheck::FindIncluded(std::string_view key) const {
  const Written* const range = FindRange(key);
  const auto found = newest_.find(key);
  if (found == newest_.end()) return range;
  return range != nullptr && range->order > found->second.order ? range : &found->second;
}

template <typename Use>
Status GuardCheck::Read(std::string_view key, Needs needs, Use use) const {
  if (const Written* const included = FindIncluded(key)) {
    return use(StateAfter(included->op, [this] { return context_.expiry.Now(); }),
               last_seqno_ + 1 + included->order);
  }
  EpochGuard epoch;
  PointReader reader(context_, epoch, *tree_.Current(), last_seqno_, true);
  if (needs == Needs::kPresence) reader.SkipValues();
  PointHit hit;
  RETURN_IF_ERROR(reader.Get(key, &hit));
  return use(StateOf(hit), TrailerSeqno(hit.table.trailer));
}

Status GuardCheck::CheckGuard(std::string_view key, const Guard& guard) const {
  const Needs needs =
      guard.condition == Guard::Condition::kEqual ? Needs::kValue : Needs::kPresence;
  return Read(key, needs, [&](const KeyState& state, Seqno seqno) {
    return CompareWithGuard(key, guard, state, seqno);
  });
}

Status GuardCheck::Check(ReadCheck& check) const {
  RETURN_IF_ERROR(check.Finish(context_, tree_, last_seqno_));
  const ReadSet& reads = check.reads();
  // Loop over the smaller side, so that neither many small transactions nor one large transaction
  // holds the commit lock for long.
  return reads.keys().size() + reads.ranges().size() <= newest_.size() + ranges_.size()
             ? CheckEachRead(reads)
             : CheckEachWrite(reads);
}

Status GuardCheck::CheckEachRead(const ReadSet& reads) const {
  for (const std::string_view key : reads.keys()) {
    if (FindIncluded(key) != nullptr) return KeyConflict(key);
  }
  for (const ScannedRange& scanned : reads.ranges()) {
    const auto written = newest_.lower_bound(scanned.begin);
    if (written != newest_.end() && scanned.EndsAfter(written->first)) {
      return KeyConflict(written->first);
    }
    const Written* range = FindRange(scanned.begin);
    if (range == nullptr) {
      const auto next = ranges_.upper_bound(scanned.begin);
      if (next != ranges_.end() && scanned.EndsAfter(next->first)) range = FindRange(next->first);
    }
    if (range != nullptr) return RangeConflict(range->op.key, range->op.value);
  }
  return OkStatus();
}

Status GuardCheck::CheckEachWrite(const ReadSet& reads) const {
  for (const auto& [key, written] : newest_) {
    if (reads.Contains(key)) return KeyConflict(key);
  }
  for (const auto& [key, range] : ranges_) {
    if (range.has_value() && reads.Overlaps(range->op.key, range->op.value)) {
      return RangeConflict(range->op.key, range->op.value);
    }
  }
  return OkStatus();
}

Status GuardCheck::Resolve(PendingUpdate& pending) const {
  return Read(pending.update.key, Needs::kValue, [&](const KeyState& state, Seqno) -> Status {
    ASSIGN_OR_RETURN(pending.number, PutUpdated(pending.update, state, pending.batch));
    return OkStatus();
  });
}

}  // namespace beachdb
