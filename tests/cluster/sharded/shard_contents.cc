#include "tests/cluster/sharded/shard_contents.h"

#include <algorithm>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/hash.h"
#include "base/try.h"
#include "raft_store/applied_state.h"
#include "service/keyspace.h"
#include "types/checker.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"

namespace beachdb::cluster_test {

Result<RecordHashes> HashRecordsOf(const Db& db) {
  const std::string progress = std::string(cluster::kStatePrefix) + "progress";
  RecordHashes records;
  Iterator at = db.NewIterator(ScanOptions{.fill_cache = false});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    if (at.key() != progress)
      records.emplace_hint(records.end(), at.key(), Hash64(at.value()) + at.expires_at_ms());
  }
  RETURN_IF_ERROR(at.status());
  return records;
}

std::string DifferenceOf(const RecordHashes& one, const RecordHashes& other) {
  const auto [left, right] = std::ranges::mismatch(one, other);
  if (left == one.end() && right == other.end()) return "";
  const bool is_left = right == other.end() || (left != one.end() && left->first < right->first);
  const std::string& key = is_left ? left->first : right->first;
  return fmt::format("the record {} {}", testing::PrintToString(key),
                     one.contains(key) && other.contains(key) ? "differs" : "is only in one");
}

bool IsForeignKey(const cluster::Layout& layout, cluster::ShardNumber shard,
                  std::string_view stored) {
  return service::IsClientKey(stored) &&
         !cluster::SlotsOf(shard).Contains(
             layout.SlotOf(service::DatabaseOf(stored), service::ClientKey(stored)));
}

std::string FindLeftover(const cluster::Layout& layout, cluster::ShardNumber shard, const Db& db,
                         const RecordHashes& records) {
  for (const auto& [key, hash] : records) {
    if (shard == cluster::kRootShard ? !key.starts_with(cluster::kStatePrefix)
                                     : IsForeignKey(layout, shard, key))
      return "it has the foreign key " + testing::PrintToString(key);
  }
  Iterator at = db.NewIterator(ScanOptions{.prefix = types::kLastReceiptKey});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    const Result<types::Receipt> receipt = types::DecodeReceipt(at.value());
    if (receipt.ok() && IsForeignKey(layout, shard, receipt->queue))
      return "it has a receipt of the foreign key " + testing::PrintToString(receipt->queue);
  }
  if (!at.status().ok()) return at.status().ToString();
  types::SnapshotRecords snapshot(db);
  const Result<types::CollectionsReport> report = types::CheckAllCollections(snapshot);
  if (!report.ok()) return report.error().ToString();
  if (!report->problems.empty()) return report->problems.front();
  if (report->unreachable_bodies == 0) return "";
  return fmt::format("it has {} bodies without a key", report->unreachable_bodies);
}

}  // namespace beachdb::cluster_test
