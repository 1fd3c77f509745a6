#include "history/body_replay.h"

#include <cstddef>
#include <string>

#include "base/try.h"
#include "history/base_copy.h"
#include "types/body_keys.h"

namespace beachdb::history {
namespace {

constexpr std::size_t kBodyKeySize = types::kPartPrefixSize - 1;

bool WritesBodies(const BatchOp& op) {
  if (op.key.starts_with(types::kBodyPrefix)) return op.kind != Kind::kGuard;
  return op.kind == Kind::kDeleteRange && op.key < types::kBodyPrefix &&
         op.value > types::kBodyPrefix;
}

Result<bool> WritesWantedBody(const BatchOp& op, const Db& wanted) {
  const std::string_view body = op.key.substr(0, kBodyKeySize);
  if (op.kind != Kind::kDeleteRange) {
    std::string empty;
    return wanted.Get(body, &empty);
  }
  Iterator at = wanted.NewIterator({.lower = body, .upper = op.value});
  at.SeekToFirst();
  RETURN_IF_ERROR(at.status());
  return at.Valid();
}

}  // namespace

Status BodyReplay::SpoolBatch(const Commit& commit, std::string_view batch) {
  std::string kept(kBatchHeaderSize, '\0');
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (WritesBodies(op)) RETURN_IF_ERROR(AppendBatchOp(kept, op));
  }
  if (BatchCount(kept) == 0) return OkStatus();
  return spool_.Append(commit, kept, spooled_[commit.shard].ExtentOf(commit));
}

Result<Snapshot> BodyReplay::Rebuild(const FinalShard& shard, const Db& wanted, Db& target) {
  BaseCopy copy(reading_, base_, target, types::ScanValues::kRead);
  bool wants_any = false;
  RETURN_IF_ERROR(
      VisitAll(reading_, wanted, [&](std::string_view body, std::string_view /*empty*/) {
        wants_any = true;
        return copy.AddRange(service::KeyRange::OfPrefix(body),
                             [](std::string_view) { return true; });
      }));
  RETURN_IF_ERROR(copy.Finish());
  if (!wants_any) return target.GetSnapshot();
  RETURN_IF_ERROR(Apply(shard, &SpooledLog::before, wanted, target));
  Snapshot start = target.GetSnapshot();
  RETURN_IF_ERROR(Apply(shard, &SpooledLog::during, wanted, target));
  return start;
}

Status BodyReplay::Apply(const FinalShard& shard, Spool::Extent SpooledLog::*part, const Db& wanted,
                         Db& target) {
  BatchingWriter writer(target);
  const auto apply = [&](const Commit& /*commit*/, std::string_view batch) -> Status {
    BatchReader reader(batch);
    for (BatchOp op{}; reader.Next(op);) {
      ASSIGN_OR_RETURN(const bool is_wanted, WritesWantedBody(op, wanted));
      if (is_wanted) RETURN_IF_ERROR(writer.Apply(op));
    }
    return OkStatus();
  };
  for (const cluster::ShardNumber log : shard.logs)
    RETURN_IF_ERROR(spool_.Visit(reading_, spooled_[log].*part, apply));
  return writer.Flush();
}

}  // namespace beachdb::history
