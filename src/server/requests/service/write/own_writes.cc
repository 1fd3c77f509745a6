#include "service/write/own_writes.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"
#include "service/command_spec.h"
#include "service/keyspace.h"
#include "service/shard.h"
#include "service/write/write_set.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kSeqnosSize = 2 * sizeof(std::uint64_t);

// The letters are those of keyspace.h. All others count as data.
bool IsOutsideSnapshots(std::string_view key) {
  constexpr std::string_view kLetters = "abciknoswxy";
  return key.size() > kReservedPrefix.size() && key.starts_with(kReservedPrefix) &&
         kLetters.find(key[kReservedPrefix.size()]) != std::string_view::npos;
}

}  // namespace

bool ChangesData(const CommandSpec* spec, std::span<const Change> changes) {
  // A snapshot has the job of an open receipt, so it is outdated once that job is confirmed.
  if (spec != nullptr && spec->name != "beach.confirm" &&
      (spec->has(kServerOnly) || spec->name == "beach.sweep"))
    return false;
  return std::ranges::any_of(changes, [](const Change& change) {
    return change.what != Change::What::kPublish && change.what != Change::What::kSync &&
           !change.is_cleanup && !IsOutsideSnapshots(change.key);
  });
}

void MarkOwnWrite(const Shard& shard, WriteBatch& batch, OwnWrite kind) {
  const bool marks_all = shard.indexes != nullptr;
  const bool keeps_data = kind == OwnWrite::kKeepsData;
  if (batch.empty() || !(marks_all || (keeps_data && shard.marks_own_writes != 0))) return;
  const std::shared_ptr<Db> db = shard.db.Current();
  const std::uint64_t end =
      db->GetSnapshot().seqno() + batch.count() + (shard.archive != nullptr ? 2 : 1);
  std::string value;
  PutFixed64(value, end);
  PutFixed64(value, keeps_data ? LastChangeOfData(*db) : end);
  if (marks_all) value += '\1';
  const Status added = batch.Put(kOwnWriteKey, value);
  CHECK(added.ok());
}

Result<bool> HasForeignWrites(const Db& db) {
  const Snapshot state = db.GetSnapshot();
  ASSIGN_OR_RETURN(const auto record, db.Get(kOwnWriteKey, {.snapshot = &state}));
  return record && record->size() > kSeqnosSize && LoadFixed64(record->data()) != state.seqno();
}

std::uint64_t LastChangeOfData(const Db& db) {
  const Snapshot state = db.GetSnapshot();
  // A record that cannot be read proves nothing.
  const auto record = db.Get(kOwnWriteKey, {.snapshot = &state});
  if (!record.ok() || !*record || (*record)->size() < kSeqnosSize ||
      LoadFixed64((*record)->data()) != state.seqno())
    return state.seqno();
  return LoadFixed64((*record)->data() + 8);
}

}  // namespace beachdb::service
