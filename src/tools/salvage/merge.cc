#include "tools/salvage/merge.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "kv/expiry.h"
#include "kv/internal_key.h"
#include "kv/reference.h"
#include "service/keyspace.h"

namespace beachdb::tools {
namespace {

// A sorted stream of entries, either from all WAL files or from one table.
class Input {
 public:
  explicit Input(const std::vector<LogEntry>& entries) : entries_(&entries) {}
  explicit Input(TableCursor cursor) : cursor_(std::move(cursor)) {}

  Result<bool> Next() {
    if (cursor_) return cursor_->Next();
    return next_++ < entries_->size();
  }
  const std::string& key() const { return cursor_ ? cursor_->key() : entry().key; }
  Seqno seqno() const { return TrailerSeqno(trailer()); }
  Kind kind() const { return TrailerKind(trailer()); }
  Result<std::string_view> ReadValue() {
    if (cursor_) return cursor_->ReadValue();
    return std::string_view(entry().value);
  }

 private:
  const LogEntry& entry() const { return (*entries_)[next_ - 1]; }
  std::uint64_t trailer() const { return cursor_ ? cursor_->trailer() : entry().trailer; }

  const std::vector<LogEntry>* entries_ = nullptr;
  std::size_t next_ = 0;
  std::optional<TableCursor> cursor_;
};

// Receives all entries in merged order, and writes one version of each key to the new database. The
// batches are not synced, because an interrupted salvage leaves no usable database anyway.
class Destination {
 public:
  Destination(Db& db, MergeSources& sources, LostValues& lost)
      : db_(db),
        deleted_(std::move(sources.deleted)),
        lost_references_(std::move(sources.lost_references)),
        lost_(lost) {}

  Status Take(Input& entry) {
    if (key_ != entry.key()) {
      EndKey();
      key_ = entry.key();
      decided_ = false;
    }
    if (awaited_) return entry.seqno() == awaited_->seqno ? Resolve(entry) : OkStatus();
    if (decided_) return OkStatus();
    if (entry.kind() == kSeparatedValue && !lost_references_.Covers(key_, entry.seqno())) {
      return OkStatus();
    }
    decided_ = true;
    return Decide(entry);
  }
  Result<MergeCounts> Finish() {
    EndKey();
    RETURN_IF_ERROR(Commit());
    return counts_;
  }

 private:
  // The newest version of the current key, if it is a reference whose value has not been found yet.
  struct Awaited {
    Reference reference;
    Seqno seqno = 0;
    Kind put = Kind::kPut;
    std::uint64_t expiry = 0;
  };

  // Handles the newest version of a key.
  Status Decide(Input& entry) {
    const Kind kind = entry.kind();
    const Seqno deleted = deleted_.At(key_);
    if (kind == Kind::kDelete || (deleted != 0 && deleted >= entry.seqno())) return OkStatus();
    ASSIGN_OR_RETURN(const std::string_view stored, entry.ReadValue());
    const std::uint64_t expiry = IsExpiring(kind) ? ExpiresAt(stored) : 0;
    // Skip a value whose stored expiry time is 0, because the value expired long ago. Copying it
    // would be wrong, because PutExpiring interprets 0 as "never expires".
    if (HasTtl(kind, stored) && expiry == 0) return OkStatus();
    if (IsReference(kind)) {
      awaited_ = Awaited{ReferenceIn(kind, stored), entry.seqno(), PutKindOf(kind), expiry};
      return OkStatus();
    }
    if (kind == kSeparatedValue) ++counts_.unreferenced_values;
    return Put(kind, expiry, IsExpiring(kind) ? ValueBehindExpiry(stored) : stored);
  }

  // Handles an entry with the key and seqno of the awaited reference. Besides a value table, an
  // obsolete table may hold the value, in the put from before the value was separated.
  Status Resolve(Input& entry) {
    const Awaited awaited = awaited_.value_or(Awaited());
    const Kind kind = entry.kind();
    if (kind != kSeparatedValue && kind != awaited.put) return OkStatus();
    ASSIGN_OR_RETURN(std::string_view value, entry.ReadValue());
    if (IsExpiring(kind)) value = ValueBehindExpiry(value);
    if (value.size() != awaited.reference.size) return OkStatus();
    awaited_.reset();
    return Put(awaited.put, awaited.expiry, value);
  }

  // A key whose value is lost is left out, because all of its other versions are known to be stale.
  void EndKey() {
    if (awaited_) lost_.Add(key_, awaited_->reference);
    awaited_.reset();
  }

  Status Put(Kind kind, std::uint64_t expiry, std::string_view value) {
    constexpr std::size_t kBytesAtOnce = 1u << 20;
    if (kind == Kind::kPutMarked) {
      RETURN_IF_ERROR(batch_.PutMarked(key_, value, expiry));
    } else if (kind == Kind::kPutExpiringMs) {
      RETURN_IF_ERROR(batch_.PutExpiringMs(key_, value, expiry));
    } else {
      RETURN_IF_ERROR(batch_.PutExpiring(key_, value, expiry));
    }
    ++counts_.keys;
    if (!service::IsClientKey(key_)) ++counts_.internal_records;
    return batch_.bytes().size() < kBytesAtOnce ? OkStatus() : Commit();
  }
  Status Commit() {
    RETURN_IF_ERROR(db_.Write(batch_, {.durability = Durability::kBuffered}));
    batch_.Clear();
    return OkStatus();
  }

  Db& db_;
  RangeCover deleted_;
  LostReferenceSearch lost_references_;
  LostValues& lost_;
  std::string key_;       // the key of the last entry; no entry has an empty key
  bool decided_ = false;  // true once the newest version of key_ was seen
  std::optional<Awaited> awaited_;
  WriteBatch batch_;
  MergeCounts counts_;
};

// Orders a heap of inputs by key and then from newest to oldest. A separated value comes after its
// reference. Other ties go to the input that comes first in the list.
struct LaterInput {
  const std::vector<Input>* inputs;
  bool operator()(std::size_t a, std::size_t b) const {
    const Input& x = (*inputs)[a];
    const Input& y = (*inputs)[b];
    if (const int order = x.key().compare(y.key()); order != 0) return order > 0;
    if (x.seqno() != y.seqno()) return x.seqno() < y.seqno();
    return std::pair(x.kind() == kSeparatedValue, a) > std::pair(y.kind() == kSeparatedValue, b);
  }
};

}  // namespace

Result<MergeCounts> MergeInto(Db& db, MergeSources sources, LostValues& lost,
                              const std::function<void(std::uint64_t done)>& progress) {
  std::vector<Input> inputs;
  inputs.reserve(1 + sources.tables.size());
  inputs.emplace_back(sources.logged);
  for (TableCursor& table : sources.tables) inputs.emplace_back(std::move(table));
  const LaterInput later{&inputs};
  std::vector<std::size_t> heap;
  const auto advance = [&](std::size_t i) -> Status {
    ASSIGN_OR_RETURN(const bool more, inputs[i].Next());
    if (!more) return OkStatus();
    heap.push_back(i);
    std::push_heap(heap.begin(), heap.end(), later);
    return OkStatus();
  };
  for (std::size_t i = 0; i < inputs.size(); ++i) RETURN_IF_ERROR(advance(i));
  Destination out(db, sources, lost);
  for (std::uint64_t done = 0; !heap.empty(); ++done) {
    std::pop_heap(heap.begin(), heap.end(), later);
    const std::size_t i = heap.back();
    heap.pop_back();
    RETURN_IF_ERROR(out.Take(inputs[i]));
    RETURN_IF_ERROR(advance(i));
    constexpr std::uint64_t kOften = 1024;
    if (done % kOften == 0) progress(done);
  }
  return out.Finish();
}

}  // namespace beachdb::tools
