#include "kv/sorted_batches.h"

#include <algorithm>

#include "base/coding.h"
#include "kv/iterator.h"

namespace beachdb {

static_assert(EntryStream<SortedBatches>);

void SortedBatches::Add(std::string_view batch, Seqno first_seqno) {
  Seqno seqno = first_seqno;
  BatchReader reader(batch);
  const char* at = reader.position();
  for (BatchOp op; reader.Next(op); at = reader.position(), ++seqno) {
    // Skip preconditions (kGuard), because they were already checked when the batch was committed.
    if (op.kind == Kind::kGuard) continue;
    if (op.kind == Kind::kDeleteRange) {
      ranges_.push_back({op.key, op.value, seqno});
      continue;
    }
    if (items_.empty()) common_ = op.key;
    while (!op.key.starts_with(common_)) common_.remove_suffix(1);
    items_.push_back({0, at, seqno});
  }
}

void SortedBatches::Sort() {
  const auto key_of = [](const Item& item) {
    const char* p = item.op;
    return TakeBatchOp(p).key;
  };
  for (Item& item : items_) item.key_prefix = KeyPrefix64(key_of(item).substr(common_.size()));
  std::sort(items_.begin(), items_.end(), [&](const Item& a, const Item& b) {
    if (a.key_prefix != b.key_prefix) [[likely]]
      return a.key_prefix < b.key_prefix;
    const int order = key_of(a).compare(key_of(b));
    return order != 0 ? order < 0 : a.seqno > b.seqno;
  });
}

}  // namespace beachdb
