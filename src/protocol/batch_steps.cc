#include "protocol/batch_steps.h"

#include <algorithm>

#include "base/try.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"

namespace beachdb::protocol {
namespace {

Result<BatchStep> StepOf(const BatchOp& op) {
  using What = BatchStep::What;
  switch (op.kind) {
    case Kind::kPut:
      return BatchStep{What::kPut, op.key, op.value};
    case Kind::kPutExpiring:
    case Kind::kPutExpiringMs:
      return BatchStep{What::kPut, op.key, ValueBehindExpiry(op.value),
                       std::max<std::uint64_t>(EndOf(op.kind, op.value).Ms(), 1)};
    case Kind::kDelete:
      return BatchStep{What::kDelete, op.key};
    case Kind::kDeleteRange:
      return BatchStep{What::kDeleteRange, op.key, op.value};
    case Kind::kPutMarked:
      // The server stores collections in marked puts, so a forged one could refer to the elements
      // of another user's collection.
      return Error(Code::kInvalidArgument,
                   "a batch that is sent to a server must not contain a marked put: write "
                   "collections with the commands of their type");
    case Kind::kGuard:
      break;
  }
  const Guard guard = DecodeGuard(op.value);
  if (guard.condition == Guard::Condition::kAbsent) return BatchStep{What::kRequireAbsent, op.key};
  if (guard.condition == Guard::Condition::kEqual)
    return BatchStep{What::kRequireEqual, op.key, guard.value};
  return Error(Code::kInvalidArgument,
               "RequireUnchanged works only on a local database: watch the key instead");
}

}  // namespace

Status VisitBatch(std::string_view bytes, const std::function<Status(const BatchStep&)>& visit) {
  if (const Status valid = ValidateBatch(bytes); !valid.ok()) {
    return Error(Code::kInvalidArgument, valid.error().message());
  }
  BatchReader reader(bytes);
  for (BatchOp op; reader.Next(op);) {
    ASSIGN_OR_RETURN(const BatchStep step, StepOf(op));
    RETURN_IF_ERROR(visit(step));
  }
  return OkStatus();
}

void VisitWrites(std::string_view validated, const std::function<void(const BatchStep&)>& visit) {
  BatchReader reader(validated);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kPutMarked) {
      visit({BatchStep::What::kPut, op.key, ValueBehindExpiry(op.value), ExpiresAt(op.value)});
    } else if (op.kind != Kind::kGuard) {
      visit(*StepOf(op));
    }
  }
}

}  // namespace beachdb::protocol
