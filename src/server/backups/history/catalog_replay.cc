#include "history/catalog_replay.h"

#include <cstddef>
#include <optional>

#include "base/try.h"
#include "history/base_copy.h"
#include "types/body_keys.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"

namespace beachdb::history {
namespace {

// docs/internals/formats/indexes.md and collections.md specify these keys. The first range holds
// the counter of indexes, the aliases and the definitions.
constexpr std::string_view kIndexCatalogEnd = "\xff\xffke";
constexpr std::string_view kLibraryTexts = "\xff\xfflc";

bool WritesIndexCatalog(const BatchOp& op) {
  return op.key >= types::kLastIndexKey && op.key < kIndexCatalogEnd;
}

bool WritesReceipts(const BatchOp& op) {
  return op.key > types::kLastReceiptKey && op.key < types::kReceiptsEnd;
}

// Adds the receipts in the range of `flush` that `db` has both now and at `start`.
Status AddFlushedReceipts(const Db& db, const Snapshot& start, const BatchOp& flush,
                          ReceiptsByQueue& receipts) {
  types::SnapshotRecords before(db, start);
  return before.Scan(flush.key, flush.value, ScanOrder::kForward,
                     [&](const types::Record& record) -> Result<bool> {
                       ASSIGN_OR_RETURN(const std::optional<std::string> open, db.Get(record.key));
                       if (!open) return true;
                       ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(*open));
                       receipts[std::string(receipt.queue)].push_back(*open);
                       return true;
                     });
}

}  // namespace

bool WritesOwnDefinition(const BatchOp& op, cluster::ShardNumber shard, const Ownership& owner) {
  if (op.key.starts_with(kLibraryTexts)) return cluster::SlotsOf(shard).Contains(0);
  const std::size_t database_at = types::kLastIndexKey.size() + 1;
  if (!WritesIndexCatalog(op) || op.key.size() <= database_at) return false;
  const int database = static_cast<unsigned char>(op.key[database_at]);
  return database < service::kDatabases && owner.OwnsKeysOf(database);
}

bool FlushesCatalog(std::string_view batch) {
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind == Kind::kDeleteRange && (WritesReceipts(op) || WritesIndexCatalog(op)))
      return true;
  }
  return false;
}

Status CatalogReplay::SpoolBatch(const Commit& commit, std::string_view batch) {
  std::string kept(kBatchHeaderSize, '\0');
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind == Kind::kGuard ||
        !(WritesReceipts(op) || WritesIndexCatalog(op) || op.key.starts_with(kLibraryTexts)))
      continue;
    RETURN_IF_ERROR(AppendBatchOp(kept, op));
    if (!commit.is_in_interval) continue;
    flushes_receipts_ |= WritesReceipts(op) && op.kind == Kind::kDeleteRange;
    changes_definitions_ |=
        WritesOwnDefinition(op, commit.shard, family_.logs.at(commit.shard).owner);
  }
  if (BatchCount(kept) == 0) return OkStatus();
  return spool_.Append(commit, kept, spooled_[commit.shard].ExtentOf(commit));
}

Result<ReceiptsByQueue> CatalogReplay::Compare(const FinalShard& shard,
                                               const std::string& directory,
                                               const CatalogVisitor& visit) {
  ReceiptsByQueue flushed;
  const bool visits = visit && changes_definitions_;
  if (!visits && !flushes_receipts_) return flushed;
  ASSIGN_OR_RETURN(Db db, OpenScratchDb(reading_.source(), directory, "catalog"));
  RETURN_IF_ERROR(CopyFromBase(db));
  RETURN_IF_ERROR(Apply(shard, &SpooledLog::before, db, [](const BatchOp&) { return OkStatus(); }));
  const Snapshot start = db.GetSnapshot();
  RETURN_IF_ERROR(Apply(shard, &SpooledLog::during, db, [&](const BatchOp& flush) {
    return AddFlushedReceipts(db, start, flush, flushed);
  }));
  if (!visits) return flushed;
  types::SnapshotRecords before(db, start);
  types::SnapshotRecords after(db);
  RETURN_IF_ERROR(
      visit({&before, &after, [&](std::string_view key) {
               return WritesOwnDefinition({Kind::kPut, key, {}}, shard.logs.back(), shard.owner);
             }}));
  return flushed;
}

Status CatalogReplay::CopyFromBase(Db& target) {
  BaseCopy copy(reading_, base_, target, types::ScanValues::kRead);
  for (const service::KeyRange& range :
       {service::KeyRange{std::string(types::kLastIndexKey), std::string(kIndexCatalogEnd)},
        service::KeyRange::OfPrefix(kLibraryTexts),
        service::KeyRange::OfPrefix(types::kLastReceiptKey)}) {
    RETURN_IF_ERROR(copy.AddRange(range, [](std::string_view) { return true; }));
  }
  return copy.Finish();
}

Status CatalogReplay::Apply(const FinalShard& shard, Spool::Extent SpooledLog::*part, Db& target,
                            const std::function<Status(const BatchOp&)>& before_flush) {
  BatchingWriter writer(target);
  const auto apply = [&](const Commit& /*commit*/, std::string_view batch) -> Status {
    BatchReader reader(batch);
    for (BatchOp op{}; reader.Next(op);) {
      if (op.kind == Kind::kDeleteRange && WritesReceipts(op)) {
        RETURN_IF_ERROR(writer.Flush());
        RETURN_IF_ERROR(before_flush(op));
      }
      RETURN_IF_ERROR(writer.Apply(op));
    }
    return OkStatus();
  };
  for (const cluster::ShardNumber log : shard.logs)
    RETURN_IF_ERROR(spool_.Visit(reading_, spooled_[log].*part, apply));
  return writer.Flush();
}

}  // namespace beachdb::history
