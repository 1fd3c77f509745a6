// Implements the public classes Db, Snapshot and Iterator, which forward their calls to the engine.
#include "beachdb/db.h"

#include <cstdio>
#include <utility>

#include "base/exit_safe.h"
#include "base/failpoint.h"
#include "base/home_process.h"
#include "base/try.h"
#include "engine/engine.h"
#include "kv/batch_format.h"
#include "read/db_iterator.h"

namespace beachdb {
namespace {

// Every public method first checks IsOpen, and returns the error from WhyClosed if it is false.
bool IsOpen(const std::unique_ptr<Engine>& engine) { return Engine::IsOpen(engine.get()); }
Error WhyClosed(const std::unique_ptr<Engine>& engine) { return Engine::WhyClosed(engine.get()); }

void SetOwner(const std::unique_ptr<Engine>& engine, Db* owner) {
  if (engine != nullptr) *engine->owner() = owner;
}

IteratorOptions ToIteratorOptions(const ScanOptions& options) {
  return {{.snapshot = options.snapshot, .fill_cache = options.fill_cache},
          options.lower,
          options.upper,
          options.prefix};
}

// Writes a single operation as a batch. The batch is encoded in a thread-local buffer to avoid an
// allocation. While that buffer is in use, an event listener or a log callback may write to another
// database on the same thread. Such a nested write uses a separate buffer.
Status WriteOne(Engine& engine, const BatchOp& op, const WriteOptions& options) {
  struct Kept {
    std::string batch;
    bool in_use = false;
  };
  Kept own;
  Kept* const of_thread = InstanceOfThread<Kept>();
  Kept& kept = of_thread == nullptr || of_thread->in_use ? own : *of_thread;
  std::string& batch = kept.batch;
  batch.assign(kBatchHeaderSize, '\0');
  if (Status appended = AppendBatchOp(batch, op); !appended.ok()) return appended;
  kept.in_use = true;
  Status written = engine.Write(batch, 1, options);
  kept.in_use = false;
  constexpr std::size_t kKeepMax = 1u << 20;  // bytes
  if (batch.capacity() > kKeepMax) std::string().swap(batch);
  return written;
}

bool MayMove(const std::unique_ptr<DbIterator>& iterator) {
  if (iterator == nullptr) return false;
  if (iterator->IsHere()) [[likely]]
    return true;
  iterator->Refuse();
  return false;
}

}  // namespace

Db::Db(std::unique_ptr<Engine> engine) : engine_(std::move(engine)) { SetOwner(engine_, this); }
Db::Db(Db&& other) noexcept : engine_(std::move(other.engine_)) { SetOwner(engine_, this); }

Db& Db::operator=(Db&& other) noexcept {
  std::swap(engine_, other.engine_);
  SetOwner(engine_, this);
  SetOwner(other.engine_, &other);
  return *this;
}

Db::~Db() {
  if (engine_ == nullptr) return;
  if (!engine_->IsHere()) {
    SetOwner(engine_, nullptr);
    LetBe(std::move(engine_));
    return;
  }
  if (const Status closed = Close(); !closed.ok()) {
    std::fprintf(stderr, "beachdb: closing: %s\n", closed.ToString().c_str());
  }
  SetOwner(engine_, nullptr);
  // If iterators, snapshots or other objects still refer to the engine, leak it instead of leaving
  // them with dangling pointers (see invariant 2 in engine.h).
  // NOLINTNEXTLINE(bugprone-unused-return-value)
  if (engine_ != nullptr && engine_->in_use()) static_cast<void>(engine_.release());
}

Result<Db> Db::Open(const std::string& directory, const Options& options) {
  if (const Status armed = ArmFailpointsFromEnvironment(); !armed.ok()) return armed.error();
  auto engine = Engine::Open(directory, options);
  if (!engine.ok()) return engine.error();
  return Db(std::move(engine).value());
}

Result<Db> Db::OpenReadOnly(const std::string& directory, const Options& options) {
  if (const Status armed = ArmFailpointsFromEnvironment(); !armed.ok()) return armed.error();
  auto engine = Engine::OpenReadOnly(directory, options);
  if (!engine.ok()) return engine.error();
  return Db(std::move(engine).value());
}

Status Db::Refresh() {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Refresh();
}

Status Db::Put(std::string_view key, std::string_view value, const WriteOptions& options) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return WriteOne(*engine_, {Kind::kPut, key, value}, options);
}

Status Db::Delete(std::string_view key, const WriteOptions& options) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return WriteOne(*engine_, {Kind::kDelete, key, {}}, options);
}

Status Db::DeleteRange(std::string_view begin, std::string_view end, const WriteOptions& options) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return WriteOne(*engine_, {Kind::kDeleteRange, begin, end}, options);
}

Status Db::PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at,
                       const WriteOptions& options) {
  WriteBatch batch;
  if (Status added = batch.PutExpiring(key, value, expires_at); !added.ok()) return added;
  return Write(batch, options);
}

Status Db::PutExpiringMs(std::string_view key, std::string_view value, std::uint64_t expires_at_ms,
                         const WriteOptions& options) {
  return BatchBuilder().PutExpiringMs(key, value, expires_at_ms).WriteTo(*this, options);
}

Status Db::SetClockMs(std::function<std::uint64_t()> milliseconds) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  std::function<Moment()> read;
  if (milliseconds) read = [clock = std::move(milliseconds)] { return Moment::OfMs(clock()); };
  engine_->SetClock(std::move(read));
  return OkStatus();
}

Status Db::SetClock(std::function<std::uint64_t()> seconds) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  std::function<Moment()> read;
  if (seconds) read = [clock = std::move(seconds)] { return Moment{clock()}; };
  engine_->SetClock(std::move(read));
  return OkStatus();
}

Status Db::Write(const WriteBatch& batch, const WriteOptions& options) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Write(batch, options);
}

void Db::WriteMany(std::span<BatchWrite> writes) {
  if (IsOpen(engine_)) return engine_->WriteMany(writes);
  for (BatchWrite& write : writes) write.result = WhyClosed(engine_);
}

Status WriteBatch::RequireUnchanged(std::string_view key, const Snapshot& snapshot) {
  if (!Engine::IsOpen(snapshot.engine())) return Engine::WhyClosed(snapshot.engine());
  ASSIGN_OR_RETURN(const Seqno seqno, snapshot.engine()->VersionOf(key, snapshot));
  return Require(
      key, EncodeGuard({.condition = Guard::Condition::kVersion, .value = {}, .seqno = seqno}));
}

Status BatchBuilder::WriteTo(Db& db, const WriteOptions& options) const {
  return status_.ok() ? db.Write(batch_, options) : status_;
}

Result<std::optional<std::string>> Db::Get(std::string_view key, const ReadOptions& options) const {
  std::string value;
  const auto found = Get(key, &value, options);
  if (!found.ok()) return found.error();
  if (!*found) return std::optional<std::string>();
  return std::optional<std::string>(std::move(value));
}

Result<bool> Db::Get(std::string_view key, std::string* value, const ReadOptions& options) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Get(key, value, options);
}

Result<std::optional<PinnedValue>> Db::GetPinned(std::string_view key,
                                                 const ReadOptions& options) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->GetPinned(key, options);
}

Result<std::vector<std::optional<std::string>>> Db::MultiGet(std::span<const std::string_view> keys,
                                                             const ReadOptions& options) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->MultiGet(keys, options);
}

void Db::RefuseMarkedValues() {
  if (IsOpen(engine_)) engine_->RefuseMarkedValues();
}

void Db::LookupMany(std::span<KeyLookup> lookups, const LookupOptions& options) const {
  LookupBounded(lookups, options, UINT64_MAX, 0);
}

std::uint64_t Db::LookupBounded(std::span<KeyLookup> lookups, const LookupOptions& options,
                                std::uint64_t load_bytes_max, std::uint64_t now_ms) const {
  if (IsOpen(engine_)) return engine_->LookupBounded(lookups, options, load_bytes_max, now_ms);
  for (KeyLookup& lookup : lookups) lookup = {lookup.key, WhyClosed(engine_)};
  return 0;
}

std::uint64_t Db::LookupKeys(std::span<KeyLookup> lookups, const LookupOptions& options,
                             std::uint64_t load_bytes_max, std::uint64_t now_ms) const {
  if (!IsOpen(engine_)) return LookupBounded(lookups, options, load_bytes_max, now_ms);
  return engine_->LookupBounded(lookups, options, load_bytes_max, now_ms,
                                Engine::LargeValues::kSkip);
}

Iterator Db::NewIterator(const ScanOptions& options) const {
  if (!IsOpen(engine_)) return Iterator(nullptr);
  return engine_->NewIterator(ToIteratorOptions(options));
}

Iterator Db::NewMemoryOnlyIterator(const ScanOptions& options) const {
  if (!IsOpen(engine_)) return Iterator(nullptr);
  return engine_->NewMemoryOnlyIterator(ToIteratorOptions(options));
}

Snapshot Db::GetSnapshot() const {
  if (!IsOpen(engine_)) return {nullptr, 0};
  return engine_->TakeSnapshot();
}

Result<GetExplanation> Db::Explain(std::string_view key, const ReadOptions& options) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Explain(key, options);
}

Result<ScanExplanation> Db::ExplainScan(const ScanOptions& options, ScanOrder order,
                                        std::uint64_t limit) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->ExplainScan(ToIteratorOptions(options), order, limit);
}

Result<std::vector<KeyVersion>> Db::History(std::string_view key) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->History(key);
}

Status Db::SetMemoryBudget(std::size_t bytes) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->SetMemoryBudget(bytes);
}

Status Db::SyncWal() {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->SyncWal();
}
Status Db::Flush() {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Flush();
}

Status Db::CompactRange(std::string_view from, std::string_view to) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->CompactRange(from, to);
}

Status Db::Checkpoint(const std::string& directory) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Checkpoint(directory);
}

Result<BulkLoad> Db::NewBulkLoad() {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->NewBulkLoad();
}

Status Db::Ingest(std::span<const std::string> paths, IngestMode mode) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Ingest(paths, mode).WithContext("ingest: ");
}

std::uint64_t Db::AppliedIndex() const { return IsOpen(engine_) ? engine_->applied_index() : 0; }
std::uint64_t Db::DurableIndex() const { return IsOpen(engine_) ? engine_->durable_index() : 0; }
Stats Db::GetStats() const { return IsOpen(engine_) ? engine_->GetStats() : Stats{}; }
ValueStats Db::GetValueStats() const {
  return IsOpen(engine_) ? engine_->GetValueStats() : ValueStats{};
}

std::vector<MemTableStats> Db::MemTables() const {
  return IsOpen(engine_) ? engine_->MemTables() : std::vector<MemTableStats>();
}

std::vector<JobStats> Db::RunningJobs() const {
  return IsOpen(engine_) ? engine_->ListJobs() : std::vector<JobStats>();
}

Status Db::SetEventListener(std::function<void(const Event&)> listener) {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  engine_->events().SetListener(std::move(listener));
  return OkStatus();
}

std::vector<Event> Db::RecentEvents() const {
  return IsOpen(engine_) ? engine_->events().Recent() : std::vector<Event>();
}

Result<VerifyReport> Db::Verify(const VerifyOptions& options) const {
  if (!IsOpen(engine_)) return WhyClosed(engine_);
  return engine_->Verify(options);
}

Status Db::Close() {
  if (engine_ != nullptr && !engine_->IsHere()) {
    SetOwner(engine_, nullptr);
    LetBe(std::move(engine_));
    return OkStatus();
  }
  if (engine_ == nullptr) return WhyClosed(nullptr);
  Status closed = engine_->Close();
  if (!closed.ok() && closed.error().code() == Code::kBusy) return closed;
  SetOwner(engine_, nullptr);
  engine_.reset();
  return closed;
}

// ---- Snapshot -----------------------------------------------------------------------------------

Snapshot::Snapshot(Snapshot&& other) noexcept
    : source_(std::exchange(other.source_, nullptr)), seqno_(other.seqno_) {}

Snapshot& Snapshot::operator=(Snapshot&& other) noexcept {
  std::swap(source_, other.source_);
  std::swap(seqno_, other.seqno_);
  return *this;
}

Snapshot::~Snapshot() {
  if (Engine::IsOpen(engine())) engine()->ReleaseSnapshot(*this);
}

Engine* Snapshot::engine() const { return source_ != nullptr ? source_->engine : nullptr; }

// ---- Iterator -----------------------------------------------------------------------------------
// impl_ is nullptr if the iterator was created from a database that is not open.

Iterator::Iterator(std::unique_ptr<DbIterator> impl) : impl_(std::move(impl)) {}
Iterator::Iterator(Iterator&&) noexcept = default;
Iterator& Iterator::operator=(Iterator&& other) noexcept {
  DestroyAtHome(std::exchange(impl_, std::move(other.impl_)));
  return *this;
}
Iterator::~Iterator() { DestroyAtHome(std::move(impl_)); }

void Iterator::SeekToFirst() {
  if (MayMove(impl_)) impl_->SeekToFirst();
}
void Iterator::SeekToLast() {
  if (MayMove(impl_)) impl_->SeekToLast();
}
void Iterator::Seek(std::string_view target) {
  if (MayMove(impl_)) impl_->Seek(impl_->WithPrefix(target));
}
void Iterator::SeekForPrev(std::string_view target) {
  if (MayMove(impl_)) impl_->SeekForPrev(impl_->WithPrefix(target));
}
void Iterator::Next() {
  if (MayMove(impl_)) impl_->Next();
}
void Iterator::Prev() {
  if (MayMove(impl_)) impl_->Prev();
}
std::uint64_t Iterator::skipped_entries() const {
  return impl_ != nullptr ? impl_->skipped_entries() : 0;
}

void Iterator::SkipValues() {
  if (impl_ != nullptr) impl_->SkipValues();
}
bool Iterator::Valid() const { return impl_ != nullptr && impl_->Valid(); }
std::string_view Iterator::key() const { return impl_->KeyWithoutPrefix(); }
std::string_view Iterator::value() const { return impl_->value(); }
std::uint64_t Iterator::expires_at() const { return impl_->expires_at().SecondRoundedUp(); }
std::uint64_t Iterator::expires_at_ms() const { return impl_->expires_at().Ms(); }
bool Iterator::marked() const { return impl_->marked(); }
Status Iterator::status() const {
  if (impl_ != nullptr) return impl_->status();
  return Error(Code::kShutDown,
               "the database was closed, or this process was forked after opening it: open it "
               "again in this process (or the iterator's transaction had already ended)");
}

}  // namespace beachdb
