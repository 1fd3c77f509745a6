#include "write/deletions.h"

#include <algorithm>

#include "kv/batch_format.h"
#include "read/db_iterator.h"

namespace beachdb {
namespace {

// A cluster's member notes its progress under this prefix in every batch that it applies. Refusing
// those few bytes would refuse its deletions too.
constexpr std::string_view kProgressPrefix =
    "\xff\xff"
    "c";

std::string FirstHighKey() {
  std::string key(32, '\xff');
  return key;
}

bool StoresValue(const BatchOp& op) { return op.kind == Kind::kPut || IsExpiring(op.kind); }

}  // namespace

bool AddsData(const Writer& writer) {
  if (writer.count == 0 || writer.counts_as_deletion) return false;
  BatchReader reader(writer.batch);
  for (BatchOp op; reader.Next(op);) {
    const bool is_progress = writer.applied_index != 0 && op.key.starts_with(kProgressPrefix);
    if (StoresValue(op) && !is_progress) return true;
  }
  return false;
}

std::uint64_t RewrittenBytes(const Writer& writer) {
  if (writer.count == 0 || !writer.counts_as_deletion) return 0;
  std::uint64_t bytes = 0;
  BatchReader reader(writer.batch);
  for (BatchOp op; reader.Next(op);) {
    if (StoresValue(op)) bytes += op.key.size() + op.value.size();
  }
  return bytes;
}

std::string WithoutExpectedValues(std::string_view batch) {
  const std::string always_holds =
      EncodeGuard({.condition = Guard::Condition::kUnchanged, .value = {}, .seqno = kMaxSeqno});
  std::string shortened(kBatchHeaderSize, '\0');
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kGuard && op.value.size() > always_holds.size()) op.value = always_holds;
    // The append fails only within a few bytes of kMaxBatchSize, when nothing could be left out.
    if (!AppendBatchOp(shortened, op).ok()) return std::string(batch);
  }
  return shortened;
}

bool DeletesAbsentHighKeys(const Writer* writers, EngineContext& context, const LsmTree& tree,
                           Seqno last_seqno) {
  const std::string first = FirstHighKey();
  bool deletes = false;
  for (const Writer* writer = writers; writer != nullptr; writer = writer->next) {
    if (writer->count == 0) continue;
    BatchReader reader(writer->batch);
    for (BatchOp op; reader.Next(op);) {
      if (op.kind == Kind::kGuard) continue;
      if ((op.kind == Kind::kDeleteRange ? op.value : op.key) < first) continue;
      if (StoresValue(op)) return false;
      deletes = true;
    }
  }
  if (!deletes) return false;
  DbIterator high(context, tree.TakeCurrent(), last_seqno, {.lower = first}, /*memory_only=*/false);
  high.SkipValues();
  high.SeekToFirst();
  return !high.Valid() && high.status().ok();
}

std::string WithShortHighKeys(std::string_view batch) {
  const std::string first = FirstHighKey();
  std::string shortened(kBatchHeaderSize, '\0');
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind != Kind::kGuard && op.key >= first) op = {Kind::kDelete, first, {}};
    if (op.kind == Kind::kDeleteRange) op.value = std::min<std::string_view>(op.value, first);
    // The append fails only within a few bytes of kMaxBatchSize.
    if (!AppendBatchOp(shortened, op).ok()) return std::string(batch);
  }
  return shortened;
}

}  // namespace beachdb
