#include "service/eviction/bounded_cache.h"

#include <algorithm>
#include <span>
#include <utility>

#include "search/write/document_size.h"
#include "service/eviction/access_table.h"
#include "service/service.h"
#include "types/body_keys.h"
#include "types/metadata.h"
#include "types/packed_size.h"

namespace beachdb::service {
namespace {

// As the memory of the backlog grows, the evictor is woken, then the cache's writers wait, and at
// last the backlog is dropped, because deletions never wait.
constexpr std::size_t kBacklogToWake = 512u << 10;
constexpr std::size_t kBacklogToWait = 8u << 20;
constexpr std::size_t kBacklogToDrop = 32u << 20;

// Returns by how many bytes the cache may exceed its limit before writers wait.
std::int64_t SlackOf(std::uint64_t limit) { return static_cast<std::int64_t>(limit / 10 + 1); }

std::int64_t UncommittedCacheBytes(const WriteSet& writes) {
  std::uint64_t bytes = 0;
  for (const WriteSet* turn = &writes; turn != nullptr; turn = turn->below)
    bytes += turn->cache_bytes;
  return static_cast<std::int64_t>(bytes);
}

// Calls `visit` with each change of a client's key and the bytes that were put into its body. A
// collection saves its metadata after the records of its body.
void VisitKeyChanges(std::span<const Change> changes, const auto& visit) {
  std::uint64_t body_bytes = 0;
  for (const Change& change : changes) {
    if (change.what > Change::What::kDeleteRange) continue;
    const bool puts = change.what == Change::What::kPut;
    if (IsClientKey(change.key)) {
      visit(change, puts && change.is_metadata ? std::exchange(body_bytes, 0) : 0);
    } else if (puts && change.key.starts_with(types::kBodyPrefix)) {
      body_bytes += change.key.size() + change.value.size();
    }
  }
}

types::Record RecordOfPut(const Change& put) {
  return {put.key, put.value, put.expires_at_ms, put.is_metadata};
}

KeyTreatment TreatmentAfter(const EvictionOptions& options, const Change& change) {
  return change.what == Change::What::kPut ? options.TreatmentOf(RecordOfPut(change))
                                           : KeyTreatment::kIgnored;
}

std::uint64_t BytesPutIntoIndexes(std::span<const Change> changes) {
  std::uint64_t bytes = 0;
  for (const Change& change : changes) {
    if (change.what == Change::What::kPut)
      bytes += search::IndexedSizeOfPut(change.key, change.value);
  }
  return bytes;
}

bool ResizesUnwrittenKeys(const Change& change) {
  return change.what <= Change::What::kDeleteRange && !IsClientKey(change.key) &&
         search::ResizesDocuments(change.key, change.what == Change::What::kPut);
}

CacheWrite CacheWriteOf(const EvictionOptions& options, const Change& change,
                        std::uint64_t body_bytes) {
  if (change.what == Change::What::kDeleteRange)
    return {{std::string(change.key)}, std::string(change.value)};
  const KeyTreatment treatment = TreatmentAfter(options, change);
  if (treatment == KeyTreatment::kIgnored) return {{std::string(change.key)}};
  CacheWrite write{.key = CachedKey::Of(RecordOfPut(change)),
                   .treatment = treatment,
                   .is_collection = change.is_metadata};
  if (write.key.body_elements) write.key.bytes += body_bytes;
  return write;
}

void TrackAccesses(AccessTable& table, const EvictionOptions& options) {
  switch (options.order) {
    case EvictionOrder::kLru:
      return table.Configure(AccessOrder::kLastUse, options.databases);
    case EvictionOrder::kLfu:
      return table.Configure(AccessOrder::kFrequency, options.databases);
    case EvictionOrder::kLrm:
      return table.Configure(AccessOrder::kLastWrite, options.databases);
    default:
      return table.Configure(AccessOrder::kLastUse, 0);
  }
}

}  // namespace

CachedKey CachedKey::Of(const types::Record& record) {
  CachedKey key{std::string(record.key), CachedSize(record.key, types::PackedRecordSize(record)),
                record.expires_at_ms};
  if (!record.is_metadata) return key;
  // Metadata that cannot be decoded counts like a string. The sweeper finds its body later.
  std::string_view bytes = record.value;
  const Result<types::Metadata> metadata = types::DecodeMetadataHeader(bytes);
  if (metadata.ok() && metadata->id != 0) key.body_elements = metadata->count;
  return key;
}

std::uint64_t BoundedCache::BatchBytes(std::uint64_t limit) {
  return std::min<std::uint64_t>(limit / 64, 1u << 20);
}

BoundedCache::BoundedCache(Shard& shard)
    : shard_(shard), basis_{std::make_shared<const EvictionOptions>()} {
  SetOptions(EvictionOptions::Of(shard.service.settings));
}

bool BoundedCache::is_suspended() const {
  return shard_.is_following != 0 ||
         shard_.service.pause.IsActive(shard_.service.clock.MonotonicNanos());
}

std::shared_ptr<const EvictionOptions> BoundedCache::options() const {
  MutexLock lock(mu_);
  return basis_.options;
}

void BoundedCache::SetOptions(EvictionOptions options) {
  if (shard_.number == cluster::kRootShard) TrackAccesses(*shard_.service.accesses, options);
  MutexLock lock(mu_);
  if (!options.CoversSameKeys(*basis_.options)) EndEpoch();
  if (options.max_bytes != basis_.options->max_bytes) {
    limit_ = options.max_bytes;
    credit_ = SlackOf(limit_);
  }
  is_on_ = options.is_on();
  basis_.options = std::make_shared<const EvictionOptions>(std::move(options));
  Wake();
}

Status BoundedCache::failure() const {
  MutexLock lock(mu_);
  return failure_;
}

void BoundedCache::EndEpoch() {
  ++basis_.epoch;
  backlog_ = Backlog();
}

void BoundedCache::Wake() const {
  if (wake_) wake_();
}

// ---- for the sequencer --------------------------------------------------------------------------

bool BoundedCache::Admit(WriteSet& writes, WriteSet::Mark mark) {
  MutexLock lock(mu_);
  const EvictionOptions& options = *basis_.options;
  std::uint64_t bytes = 0;
  const auto changes = std::span(writes.changes()).subspan(mark.changes);
  VisitKeyChanges(changes, [&](const Change& change, std::uint64_t body_bytes) {
    if (change.purpose != Change::Purpose::kRemoval && !change.is_cleanup &&
        TreatmentAfter(options, change) == KeyTreatment::kEvictable)
      bytes += CachedSize(change.key, change.value.size() + body_bytes);
  });
  if (bytes == 0 || !wake_) return true;
  if (credit_ <= UncommittedCacheBytes(writes) || backlog_.memory > kBacklogToWait)
    return is_suspended();
  if (shard_.indexes != nullptr) bytes += BytesPutIntoIndexes(changes);
  writes.cache_bytes += bytes;
  return true;
}

void BoundedCache::Hold(PipelineRef pipeline, const WriteSet& writes) {
  shard_.service.metrics.writes_awaiting_eviction.Add();
  MutexLock lock(mu_);
  if (!wake_) {
    const MutexUnlock unlock(mu_);
    return shard_.queue->Add({&pipeline, 1});
  }
  held_.push_back(std::move(pipeline));
  // The evictor cannot help before the turns that use the credit have committed.
  if (UncommittedCacheBytes(writes) == 0 || !is_on_) Wake();
}

void BoundedCache::NoteCommitted(const WriteSet& writes) {
  MutexLock lock(mu_);
  const EvictionOptions& options = *basis_.options;
  Backlog backlog = std::exchange(backlog_, {});
  VisitKeyChanges(writes.changes(), [&](const Change& change, std::uint64_t body_bytes) {
    if (backlog.memory > kBacklogToDrop) return;
    if (change.what != Change::What::kDeleteRange &&
        !(options.IsInDatabases(change.key) && shard_.Owns(change.key)))
      return;
    const CacheWrite& write =
        backlog.writes.emplace_back(CacheWriteOf(options, change, body_bytes));
    backlog.memory += sizeof write + write.key.name.size() + write.range_end.size();
  });
  backlog.admitted_bytes += writes.cache_bytes;
  credit_ -= static_cast<std::int64_t>(writes.cache_bytes);
  const bool is_due = backlog.admitted_bytes > BatchBytes(limit_) ||
                      backlog.memory > kBacklogToWake || !held_.empty();
  backlog_ = std::move(backlog);
  if (is_due && !offer_) Wake();
  if (backlog_.memory > kBacklogToDrop ||
      std::ranges::any_of(writes.changes(), ResizesUnwrittenKeys))
    EndEpoch();
}

void BoundedCache::Invalidate() {
  if (!is_on_) return;
  MutexLock lock(mu_);
  EndEpoch();
}

std::vector<CachedKey> BoundedCache::VictimsOf(std::string_view ticket, WriteSet& writes) const {
  MutexLock lock(mu_);
  if (!offer_ || offer_->ticket != ticket || offer_->basis != basis_ || are_options_changing() ||
      is_suspended())
    return {};
  KeyIndex written;
  std::vector<CachedKey> victims = offer_->victims;
  for (const CacheWrite& write : backlog_.writes) {
    written.Add(write.key.name);
    if (write.range_end.empty()) continue;
    std::erase_if(victims, [&](const CachedKey& victim) {
      return victim.name >= write.key.name && victim.name < write.range_end;
    });
  }
  std::erase_if(victims, [&](const CachedKey& victim) {
    return !victim.body_elements &&
           (written.Find(victim.name, KeyIndex::HashOf(victim.name)) != KeyIndex::kNone ||
            writes.Find(victim.name) != nullptr);
  });
  return victims;
}

// ---- for the evictor ----------------------------------------------------------------------------

void BoundedCache::SetEvictor(std::function<void()> wake) {
  MutexLock lock(mu_);
  wake_ = std::move(wake);
}

BoundedCache::Update BoundedCache::TakeUpdate() {
  MutexLock lock(mu_);
  return {basis_, std::exchange(backlog_, Backlog()).writes};
}

void BoundedCache::BeginOffer(Offer offer) {
  MutexLock lock(mu_);
  offer_ = std::move(offer);
}

void BoundedCache::EndOffer(Status outcome) {
  MutexLock lock(mu_);
  offer_.reset();
  outcome_ = std::move(outcome);
  Wake();
}

std::optional<Status> BoundedCache::TakeOutcome() {
  MutexLock lock(mu_);
  if (offer_) return std::nullopt;
  return std::exchange(outcome_, OkStatus());
}

void BoundedCache::Grant(const Progress& progress) {
  {
    MutexLock lock(mu_);
    limit_ = progress.limit;
    credit_ += static_cast<std::int64_t>(progress.earned_bytes);
    if (progress.size) {
      const auto used = static_cast<std::int64_t>(*progress.size + backlog_.admitted_bytes);
      credit_ = std::max(credit_, static_cast<std::int64_t>(limit_) + SlackOf(limit_) - used);
    }
    credit_ = std::min(credit_, SlackOf(limit_));
    if (credit_ <= 0) return;
  }
  ReleaseWriters();
}

void BoundedCache::ReleaseWriters() {
  std::vector<PipelineRef> released;
  {
    MutexLock lock(mu_);
    released.swap(held_);
  }
  if (!released.empty()) shard_.queue->Add(released);
}

void BoundedCache::SetFailure(Status failure) {
  MutexLock lock(mu_);
  failure_ = std::move(failure);
}

}  // namespace beachdb::service
