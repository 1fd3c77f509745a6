#include "tree/table_cache.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/epoch.h"
#include "base/out_of_memory.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "format/file_names.h"
#include "sstable/block_scanner.h"
#include "tree/open_tables.h"

namespace beachdb {

void TableFetcher::Schedule(std::weak_ptr<Table> table) {
  executor_.Schedule(Lane::kFetch, [this, table = std::move(table)] {
    // If an allocation fails, skip the prefetch. A machine that is out of memory has no room in the
    // page cache either.
    static_cast<void>(CatchOutOfMemory("the fetch of a table", [&] {
      has_free_memory_.store(FetchedTablesStayCached());
      if (has_free_memory()) Fetch(table);
      return OkStatus();
    }));
  });
}

void TableFetcher::Fetch(const std::weak_ptr<Table>& wanted) {
  constexpr std::uint64_t kPiece = 4u << 20;
  for (std::uint64_t offset = 0;; offset += kPiece) {
    const std::shared_ptr<Table> table = wanted.lock();
    if (table == nullptr) return;
    if (offset >= table->file_size()) break;
    table->blocks().file().Fetch(offset, std::min(kPiece, table->file_size() - offset));
  }
  fetched_.push_back(wanted);
}

bool TableFetcher::FetchedTablesStayCached() {
  std::erase_if(fetched_, [](const auto& table) { return table.expired(); });
  if (fetched_.empty()) return true;
  const std::shared_ptr<Table> asked = fetched_.front().lock();
  if (asked != nullptr && !asked->blocks().file().IsMostlyCached()) return false;
  std::rotate(fetched_.begin(), fetched_.begin() + 1, fetched_.end());
  return true;
}

TableSlot::TableSlot(TableCache& cache, FileRef file) : cache_(cache), file_(std::move(file)) {
  SetResidentNeed(cache_.GuessResidentMemory(*file_));
}

TableSlot::~TableSlot() {
  // No other thread can reach this TableSlot any more, so mu_ is not needed. Taking mu_ would also
  // violate the lock order, because this destructor may run while OpenTables holds its own lock.
  if (table_ != nullptr)
    CloseLater(std::make_unique<Closing>(Closing{&cache_.executor_, UnpinLocked()}));
  SetResidentNeed(0);
  cache_.Forget(*this);
  if (obsolete_.load(std::memory_order_acquire)) cache_.remove_(*file_);
}

void TableSlot::MarkObsolete() {
  obsolete_.store(true, std::memory_order_release);
  SetResidentNeed(0);
}

void TableSlot::SetResidentNeed(std::size_t bytes) {
  const std::size_t before = resident_need_.exchange(bytes, std::memory_order_relaxed);
  cache_.resident_need_.fetch_add(
      static_cast<std::int64_t>(bytes) - static_cast<std::int64_t>(before),
      std::memory_order_relaxed);
}

Result<std::shared_ptr<Table>> TableSlot::Open() {
  {
    const EpochGuard guard;
    const SharedTable* shared =
        Pinned() != nullptr ? shared_.load(std::memory_order_acquire) : nullptr;
    if (shared != nullptr) return shared->Take();
  }
  cache_.ChooseForm();
  std::shared_ptr<Table> opened;
  {
    MutexLock lock(mu_);
    used_.store(true, std::memory_order_relaxed);
    if (table_ != nullptr) return table_->Take();
    ASSIGN_OR_RETURN(opened, cache_.OpenTable(*file_));
    if (!obsolete_.load(std::memory_order_acquire)) SetResidentNeed(opened->ResidentMemory());
    if (cache_.IsWorthFetching(*file_)) {
      opened->blocks().OnManyReads([slot = weak_from_this()] {
        if (const TableRef alive = slot.lock()) alive->Fetch();
      });
    }
    table_ = std::make_shared<SharedTable>(opened);
    shared_.store(table_.get(), std::memory_order_release);
    pinned_.store(opened.get(), std::memory_order_release);
    cache_.memory_.fetch_add(opened->memory_usage(), std::memory_order_relaxed);
    cache_.open_.fetch_add(1, std::memory_order_relaxed);
  }
  // If the open tables exceed their memory limit, close idle tables. This must happen after mu_ is
  // released, because CloseIfIdle skips any table whose mutex is held. The table that was just
  // opened may be the only one that can be closed.
  cache_.CloseExcess();
  return opened;
}

Result<std::shared_ptr<Table>> TableSlot::TakeIfOpen() {
  const EpochGuard guard;
  const SharedTable* shared =
      Pinned() != nullptr ? shared_.load(std::memory_order_acquire) : nullptr;
  if (shared == nullptr) return ScanNotInMemory();
  return shared->Take();
}

void TableSlot::Fetch() {
  if (!cache_.IsWorthFetching(*file_) || fetched_.exchange(true)) return;
  // Ignore an error here. The first read of the table will report it.
  if (const auto table = Open(); table.ok()) cache_.fetcher_.Schedule(*table);
}

bool TableSlot::CloseIfIdle() {
  if (used_.exchange(false, std::memory_order_relaxed)) return false;
  // Allocate before modifying this TableSlot, so that nothing has changed if the allocation throws.
  auto closing = std::make_unique<std::shared_ptr<SharedTable>>();
  if (!mu_.TryLock()) return false;
  if (table_ != nullptr) *closing = UnpinLocked();
  mu_.Unlock();
  if (*closing == nullptr) return false;
  // Destroy the table as soon as its readers have finished. Do not hand it to a background thread
  // as CloseLater does, because tables could then be opened faster than that thread closes them.
  Retire(closing.release(),
         [](void* table) { delete static_cast<std::shared_ptr<SharedTable>*>(table); });
  return true;
}

void TableSlot::CloseUnless(IndexForm form) {
  // Allocate before modifying this TableSlot, so that nothing has changed if the allocation throws.
  auto closing = std::make_unique<Closing>(Closing{&cache_.executor_, nullptr});
  // Skip a table that is being opened instead of waiting for its reads. Either form is correct.
  if (!mu_.TryLock()) return;
  const Table* table = pinned_.load(std::memory_order_relaxed);
  if (table != nullptr && table->divisible() && table->form() != form) {
    closing->table = UnpinLocked();
  }
  mu_.Unlock();
  if (closing->table == nullptr) return;
  RARE_BRANCH("table_changes_form");
  CloseLater(std::move(closing));
}

// Closes the table on a background thread, so that the reader that happens to release the last
// reference is not delayed. Closing a table takes milliseconds, because its blocks must be evicted
// from the cache. After a compaction, many tables are closed at once.
void TableSlot::CloseLater(std::unique_ptr<Closing> closing) {
  Retire(closing.release(), [](void* object) {
    const std::unique_ptr<Closing> retired(static_cast<Closing*>(object));
    retired->executor->Schedule(Lane::kRemove, [table = std::move(retired->table)] {});
  });
}

std::shared_ptr<TableSlot::SharedTable> TableSlot::UnpinLocked() {
  const Table* table = pinned_.exchange(nullptr, std::memory_order_acq_rel);
  shared_.store(nullptr, std::memory_order_release);
  cache_.memory_.fetch_sub(table->memory_usage(), std::memory_order_relaxed);
  cache_.open_.fetch_sub(1, std::memory_order_relaxed);
  return std::exchange(table_, nullptr);
}

TableCache::TableCache(FileSystem& fs, std::string directory, const DatabaseId& database,
                       BlockCache& blocks, std::size_t memory_max,
                       std::function<void(const FileMetadata&)> remove, IoMode io,
                       const Logger& log, Executor& executor, const Options& options)
    : fs_(fs),
      directory_(std::move(directory)),
      database_(database),
      blocks_(blocks),
      memory_max_(memory_max),
      remove_(std::move(remove)),
      io_(io),
      log_(log),
      executor_(executor),
      block_size_(options.block_size),
      filter_bits_per_key_(static_cast<std::size_t>(options.filter_bits_per_key)) {
  OpenTables::OfProcess().Add(*this);
}

TableCache::~TableCache() { OpenTables::OfProcess().Remove(*this); }

TableRef TableCache::SlotOf(const FileRef& file) {
  MutexLock lock(mu_);
  std::weak_ptr<TableSlot>& entry = slots_[file->number];
  TableRef slot = entry.lock();
  if (slot == nullptr) {
    slot = std::make_shared<TableSlot>(*this, file);
    entry = slot;
  }
  return slot;
}

void TableCache::SetMemoryMax(std::size_t bytes) {
  memory_max_.store(bytes);
  ChooseForm();
  CloseExcess();
}

Result<std::shared_ptr<Table>> TableCache::OpenTable(const FileMetadata& file) {
  const std::string path = JoinPath(directory_, TableName(file.number));
  const std::size_t files_max = fs_.OpenFilesMax();
  const bool is_limited = files_max != std::numeric_limits<std::size_t>::max();
  auto place = is_limited ? OpenTables::OfProcess().Take(files_max) : nullptr;
  // If no file descriptor is available for the table, map the file into memory, because a mapped
  // file needs no descriptor. This happens, for example, when iterators are using all open tables,
  // so that none can be closed.
  const IoMode io = is_limited && place == nullptr ? IoMode::kMapped : io_;
  ASSIGN_OR_RETURN(std::unique_ptr<File> opened, fs_.Open(path, OpenMode::kRead, io));
  if (io == io_) NoteFallback(*opened);
  ASSIGN_OR_RETURN(
      std::unique_ptr<Table> table,
      Table::Open(std::move(opened), file.IdentityIn(database_), file.size, blocks_, &counters_,
                  file.base_seqno(), form_.load(std::memory_order_relaxed)));
  return std::shared_ptr<Table>(table.release(), [place = std::move(place)](Table* closed) mutable {
    delete closed;
    place.reset();
  });
}

std::size_t TableCache::GuessResidentMemory(const FileMetadata& file) const {
  const std::size_t blocks = std::min<std::size_t>(file.entries, file.size / block_size_);
  return sizeof(Table) + blocks * kResidentBytesPerBlock +
         file.distinct_keys * filter_bits_per_key_ / 8;
}

// A partitioned database becomes resident again only at seven eighths of the limit, so that a
// database near the limit does not change its form after every compaction.
void TableCache::ChooseForm() {
  IndexForm before = form_.load(std::memory_order_relaxed);
  const std::size_t most = memory_max_.load();
  const std::size_t limit = most - (before == IndexForm::kPartitioned ? most / 8 : 0);
  const std::int64_t need = resident_need_.load(std::memory_order_relaxed);
  const bool fits = std::cmp_less_equal(need, limit) && !PartRules::Current().always;
  const IndexForm form = fits ? IndexForm::kResident : IndexForm::kPartitioned;
  if (form == before || !form_.compare_exchange_strong(before, form)) return;
  for (const TableRef& slot : AllSlots()) slot->CloseUnless(form);
}

void TableCache::CloseExcess() {
  const std::size_t most = memory_max_.load();
  if (memory_usage() <= most) return;
  const std::size_t goal = most - most / 16;
  CloseIdleWhile([&](std::size_t) { return memory_usage() > goal; });
}

std::vector<TableRef> TableCache::AllSlots() {
  std::vector<TableRef> slots;
  MutexLock lock(mu_);
  // Reserve first, so that no failed allocation can release a slot's last reference under mu_.
  slots.reserve(slots_.size());
  const auto hand = slots_.upper_bound(clock_hand_);
  const auto collect = [&](auto from, auto to) {
    for (auto it = from; it != to; ++it) {
      if (TableRef slot = it->second.lock()) slots.push_back(std::move(slot));
    }
  };
  collect(hand, slots_.end());
  collect(slots_.begin(), hand);
  return slots;
}

void TableCache::NoteFallback(const File& file) {
  if (io_ != IoMode::kDirect || file.alignment() != 1) return;
  if (fell_back_.exchange(true, std::memory_order_relaxed)) return;
  log_.Warning(file.path() +
               ": the file system has no O_DIRECT: tables are read through the page cache");
}

void TableCache::Forget(const TableSlot& slot) {
  MutexLock lock(mu_);
  const auto it = slots_.find(slot.file().number);
  // Erase the map entry only if the TableSlot that it points to has been destroyed. SlotOf may
  // already have created a new TableSlot for the same file.
  if (it != slots_.end() && it->second.expired()) slots_.erase(it);
}

std::size_t TableCache::CloseIdle(std::size_t count) {
  return CloseIdleWhile([&](std::size_t closed) { return closed < count; });
}

// Chooses the tables to close with the CLOCK algorithm. The loop visits the tables in circular
// order, starting after the table that was closed last. If a table's `used_` flag is set, the flag
// is cleared. Otherwise the table is closed.
template <typename More>
std::size_t TableCache::CloseIdleWhile(More more) {
  std::size_t closed = 0;
  const std::vector<TableRef> slots = AllSlots();
  for (int round = 0; round < 2; ++round) {
    for (const TableRef& slot : slots) {
      if (!more(closed)) return closed;
      if (!slot->CloseIfIdle()) continue;
      ++closed;
      MutexLock lock(mu_);
      clock_hand_ = slot->file().number;
    }
  }
  return closed;
}

}  // namespace beachdb
