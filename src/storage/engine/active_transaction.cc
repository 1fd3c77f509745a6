#include "engine/active_transaction.h"

#include <bit>
#include <utility>

#include <fmt/format.h>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/try.h"
#include "read/point_reader.h"
#include "write/key_state.h"

namespace beachdb {
namespace {

// Searching a batch of up to this many operations is faster than building an index.
constexpr std::uint32_t kUnindexedWritesMax = 32;

// Returns true if later writes to the same keys replace at least half of the bytes of `batch`. It
// compares only hashes, which costs far less than an index. A collision at worst builds the index.
bool IsMostlyOverwritten(const WriteBatch& batch) {
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t bytes = 0;  // the size of the key's last write, or 0 if the slot is free
  };
  std::vector<Slot> slots(std::bit_ceil(2 * std::size_t{batch.count()}));
  const std::size_t mask = slots.size() - 1;
  std::size_t overwritten = 0;
  BatchReader reader(batch.bytes());
  const char* begin = reader.position();
  for (BatchOp op; reader.Next(op); begin = reader.position()) {
    const auto hash = static_cast<std::uint32_t>(Hash64(op.key));
    std::size_t i = hash & mask;
    while (slots[i].bytes != 0 && slots[i].hash != hash) i = (i + 1) & mask;
    overwritten += slots[i].bytes;
    slots[i] = {hash, static_cast<std::uint32_t>(reader.position() - begin)};
  }
  return 2 * overwritten >= batch.bytes().size();
}

}  // namespace

// If an allocation fails, the next call adds the same operations again, which changes no result.
void ActiveTransaction::IndexRecent() {
  if (view_ == nullptr) {
    view_ = std::make_shared<TransactionView>();
    view_->reads = &reads_;
  }
  BatchReader reader(recent_.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (op.kind != Kind::kDelete && op.kind != Kind::kDeleteRange) view_->dead.TakeOut(op.key);
    view_->writes.Add(op);
  }
  WriteBatch freed;
  std::swap(freed, recent_);
}

TransactionView& ActiveTransaction::CurrentView() {
  IndexRecent();
  view_->writes.SortRanges();
  return *view_;
}

void ActiveTransaction::MakeRoom() {
  const std::size_t size = recent_.bytes().size();
  // Near the size limit, no overwritten value may take the space of the next write.
  if (HasIndexedWrites() || size > kMaxBatchSize / 2) return IndexRecent();
  if (size <= inspect_at_) return;
  if (IsMostlyOverwritten(recent_)) IndexRecent();
  inspect_at_ = 2 * size;
}

Status ActiveTransaction::EnforceSizeLimit() {
  if (!HasIndexedWrites()) return OkStatus();  // The batch enforces the limit itself.
  const std::size_t size = view_->writes.bytes() + recent_.bytes().size();
  if (size <= kMaxBatchSize) return OkStatus();
  recent_.Clear();
  return Error(
      Code::kInvalidArgument,
      fmt::format("the transaction's writes would have {} bytes, but the limit is {}: split it",
                  size, kMaxBatchSize));
}

const WriteBatch& ActiveTransaction::AllWrites() {
  if (!HasIndexedWrites()) return recent_;
  IndexRecent();
  encoded_.reset();
  return encoded_.emplace(view_->writes.ToBatch());
}

std::optional<BatchOp> ActiveTransaction::OwnWrite(std::string_view key) {
  if (HasIndexedWrites() || recent_.count() > kUnindexedWritesMax) {
    return CurrentView().writes.Newest(key);
  }
  std::optional<BatchOp> newest;
  BatchReader reader(recent_.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kDeleteRange ? op.key <= key && key < op.value : op.key == key) {
      newest = op;
    }
  }
  return newest;
}

KeyState ActiveTransaction::StateAfterOwn(const BatchOp& op) const {
  return StateAfter(op, [this] { return time_.now(); });
}

void ActiveTransaction::NoteTtl(Moment expires_at) {
  if (IsExpiry(expires_at)) engine_.context_.expiry.Use();
}

template <typename T, typename Use>
Result<T> ActiveTransaction::Read(std::string_view key, Use use) {
  RETURN_IF_ERROR(Engine::CheckKey(key));
  if (const std::optional<BatchOp> own = OwnWrite(key)) return use(StateAfterOwn(*own));
  EpochGuard guard;
  Seqno seqno = 0;
  const ReadState* const state = engine_.StateFor({.snapshot = &snapshot_}, &seqno);
  PointHit hit;
  PointReader reader(engine_.context_, guard, *state, seqno, true);
  reader.SetTime(time_.now());
  RETURN_IF_ERROR(reader.Get(key, &hit));
  NoteTtl(hit.expires_at);
  reads_.AddKey(key);
  if (hit.found) reads_.AddExpiry(hit.expires_at);
  return use(StateOf(hit));
}

Result<bool> ActiveTransaction::Get(std::string_view key, std::string* value) {
  return Read<bool>(key, [&](const KeyState& state) -> Result<bool> {
    if (!state.exists) return false;
    if (state.marked && engine_.refuses_marked()) return MarkedValueError(key);
    value->assign(state.value);
    return true;
  });
}

Result<std::int64_t> ActiveTransaction::Update(const ValueUpdate& update) {
  MakeRoom();
  ASSIGN_OR_RETURN(
      const std::int64_t number,
      Read<std::int64_t>(update.key, [&](const KeyState& state) -> Result<std::int64_t> {
        if (update.op == ValueUpdate::Op::kAppend && state.exists && !state.marked &&
            HasIndexedWrites() && view_->writes.Extend(update.key, update.suffix)) {
          return static_cast<std::int64_t>(state.value.size() + update.suffix.size());
        }
        return PutUpdated(update, state, recent_);
      }));
  RETURN_IF_ERROR(EnforceSizeLimit());
  return number;
}

Result<std::vector<std::optional<std::string>>> ActiveTransaction::MultiGet(
    std::span<const std::string_view> keys) {
  std::vector<std::optional<std::string>> values(keys.size());
  std::vector<KeyLookup> lookups;
  std::vector<std::size_t> places;  // the index in `keys` of each lookup
  for (std::size_t i = 0; i < keys.size(); ++i) {
    RETURN_IF_ERROR(Engine::CheckKey(keys[i]));
    if (const std::optional<BatchOp> own = OwnWrite(keys[i])) {
      const KeyState state = StateAfterOwn(*own);
      if (!state.exists) continue;
      if (state.marked && engine_.refuses_marked()) return MarkedValueError(keys[i]);
      values[i].emplace(state.value);
    } else {
      lookups.push_back({keys[i]});
      places.push_back(i);
    }
  }
  {
    EpochGuard guard;
    Seqno seqno = 0;
    ReadState* const state = engine_.StateFor({.snapshot = &snapshot_}, &seqno);
    PointReader reader(engine_.context_, guard, *state, seqno, true);
    reader.SetTime(time_.now());
    reader.LookupMany(lookups, *state);
  }
  for (const KeyLookup& lookup : lookups) RETURN_IF_ERROR(lookup.status);
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    KeyLookup& lookup = lookups[i];
    std::optional<std::string>& value = values[places[i]];
    if (lookup.expires_at_ms == UINT64_MAX) {
      // The expiry time is too large for milliseconds. Only a single read reports it exactly.
      ASSIGN_OR_RETURN(const bool found, Get(lookup.key, &value.emplace()));
      if (!found) value.reset();
      continue;
    }
    reads_.AddKey(lookup.key);
    reads_.AddExpiry(Moment::OfMs(lookup.expires_at_ms));
    NoteTtl(Moment::OfMs(lookup.expires_at_ms));
    if (lookup.marked() && engine_.refuses_marked()) return MarkedValueError(lookup.key);
    if (lookup.value.has_value()) value.emplace(lookup.value->view());
    lookup.value.reset();
  }
  return values;
}

Iterator ActiveTransaction::NewIterator(const ScanOptions& options) {
  Status refusal;
  if (options.snapshot != nullptr) {
    refusal = Error(Code::kInvalidArgument,
                    "a transaction scans its own view: remove the snapshot from the options");
  }
  CurrentView();
  auto stored = engine_.OpenIterator({{.snapshot = &snapshot_, .fill_cache = options.fill_cache},
                                      options.lower,
                                      options.upper,
                                      options.prefix});
  stored->SetTime(time_.now());
  return Iterator(std::make_unique<DbIterator>(
      engine_.context_,
      std::make_unique<TransactionIterator>(std::move(stored), view_, std::move(refusal))));
}

Result<bool> ActiveTransaction::PrepareCommit(Writer& writer, const WriteOptions& options) {
  const WriteBatch& writes = AllWrites();
  if (writes.empty() && options.applied_index == 0) return false;
  RETURN_IF_ERROR(engine_.PrepareBatch(writer, writes, options));
  if (writes.empty()) return true;
  reads_.Seal();
  if (reads_.keys().empty() && reads_.ranges().empty()) return true;
  writer.reads = &check_.emplace(reads_, snapshot_.seqno());
  check_->Prepare(engine_.context_, *engine_.tree_, engine_.write_path_->watches());
  return true;
}

}  // namespace beachdb
