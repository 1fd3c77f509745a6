#include "write/guard_check.h"

#include <string>
#include <utility>

#include "base/epoch.h"
#include "base/strings.h"
#include "base/try.h"
#include "kv/expiry.h"
#include "read/point_reader.h"

namespace beachdb {
namespace {

Error Conflict(std::string_view key, const char* what) {
  return Error(Code::kConflict, "key '" + EscapeBytes(key) + "' " + what +
                                    ": nothing was written; read it again, then retry");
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
        ranges_.push_back({op, operations_});
        break;
      case Kind::kGuard:
        break;
    }
  }
}

Status GuardCheck::Check(std::string_view batch) const {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op) && op.kind == Kind::kGuard;) {
    RETURN_IF_ERROR(CheckGuard(op.key, DecodeGuard(op.value)));
  }
  return OkStatus();
}

bool GuardCheck::FindIncluded(std::string_view key, State* state) const {
  const auto found = newest_.find(key);
  const Written* newest = found != newest_.end() ? &found->second : nullptr;
  for (auto range = ranges_.rbegin(); range != ranges_.rend(); ++range) {
    if (newest != nullptr && newest->order > range->order) break;
    if (range->op.key <= key && key < range->op.value) {
      newest = &*range;
      break;
    }
  }
  if (newest == nullptr) return false;
  state->seqno = last_seqno_ + 1 + newest->order;
  const BatchOp& op = newest->op;
  state->exists = HasTtl(op.kind, op.value)
                      ? EndOf(op.kind, op.value).IsAfter(context_.expiry.Now())
                      : op.kind == Kind::kPut || op.kind == Kind::kPutMarked;
  state->value = IsExpiring(op.kind) ? ValueBehindExpiry(op.value) : op.value;
  return true;
}

Status GuardCheck::CheckGuard(std::string_view key, const Guard& guard) const {
  State state;
  // Declare `epoch`, `reader` and `hit` in this outer scope, because they keep the memory alive
  // that state.value may point into.
  EpochGuard epoch;
  PointReader reader(context_, epoch, *tree_.Current(), last_seqno_, true);
  PointHit hit;
  if (!FindIncluded(key, &state)) {
    if (guard.condition != Guard::Condition::kEqual) reader.SkipValues();
    RETURN_IF_ERROR(reader.Get(key, &hit));
    state.exists = hit.found;
    state.value = hit.value;
    state.seqno = TrailerSeqno(hit.table.trailer);
  }
  switch (guard.condition) {
    case Guard::Condition::kAbsent:
      if (state.exists) return Conflict(key, "has a value, and must have none");
      break;
    case Guard::Condition::kEqual:
      if (!state.exists) return Conflict(key, "has no value, and must have the expected one");
      if (state.value != guard.value) return Conflict(key, "has another value");
      break;
    case Guard::Condition::kUnchanged:
      if (state.seqno > guard.seqno) return Conflict(key, "was written since the snapshot");
      break;
    case Guard::Condition::kVersion:
      if ((state.exists ? state.seqno : 0) != guard.seqno) {
        return Conflict(key, "was written, or has expired, since the snapshot");
      }
      break;
  }
  return OkStatus();
}

}  // namespace beachdb
