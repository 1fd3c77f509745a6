#include "write/bulk_tables.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <deque>
#include <iterator>
#include <utility>

#include "background/job_output.h"
#include "base/aligned_buffer.h"
#include "base/coding.h"
#include "base/mutex.h"
#include "base/out_of_memory.h"
#include "base/try.h"
#include "compaction/table_writer.h"
#include "kv/internal_key.h"

namespace beachdb {
namespace {

// The size of an entry's header in a Piece buffer. Each entry is stored as a 4-byte key size and a
// 4-byte value size, followed by the key and the value.
constexpr std::size_t kSizes = 8;
// The maximum number of entry buffers (Piece objects) that exist at a time. One buffer is being
// filled and one is waiting in the queue. In addition, the calling thread and each background
// thread may each be building a table from a buffer.
constexpr std::size_t kPieces = 3 + kLoadThreads;

}  // namespace

struct BulkTables::Piece {
  AlignedBuffer memory;
  std::size_t used = 0;             // the bytes of `memory` in use
  std::vector<FileMetadata> files;  // the tables built from the entries in this buffer

  // Reserves `size` bytes and returns their address, or nullptr if they do not fit.
  char* Room(std::size_t size) {
    if (size > memory.size() - used) return nullptr;
    return memory.data() + std::exchange(used, used + size);
  }
};

// Queues full buffers of entries (pieces), and builds a table from each. Background tasks share
// ownership of this object, because a task may start after the bulk load has ended. Such a task
// finds the queue empty and returns.
class BulkTables::PieceBuilder {
 public:
  PieceBuilder(EngineContext& context, Executor& executor, LsmTree& tree, ReserveManager& reserve)
      : context_(context),
        executor_(executor),
        reserve_(reserve),
        output_(OutputOf(context, tree, stop_)),
        options_{.block_size = context.options.block_size,
                 .filter_bits_per_key = context.options.filter_bits_per_key,
                 .compression = context.options.bottom_compression} {
    spare_.reserve(kPieces);
  }

  // Returns an empty Piece with a buffer of at least `bytes`. The buffer of a finished Piece is
  // reused if possible.
  std::unique_ptr<Piece> NewPiece(std::size_t bytes) {
    auto piece = std::make_unique<Piece>();
    {
      MutexLock lock(mu_);
      if (!spare_.empty()) {
        piece->memory = std::move(spare_.back());
        spare_.pop_back();
      }
    }
    // Allocate a new buffer if the reused one is too small or too large. The buffer size determines
    // the table size, so a buffer that was enlarged for one huge entry would make later tables
    // oversized too.
    const std::size_t size = piece->memory.size();
    if (size < bytes || size >= bytes + AlignedBuffer::kAlignment) {
      piece->memory = AlignedBuffer(bytes);
    }
    return piece;
  }

  // Moves `piece` into the queue. If growing the queue throws std::bad_alloc, `piece` is left
  // unchanged.
  void Offer(std::unique_ptr<Piece>& piece) {
    MutexLock lock(mu_);
    pieces_.emplace_back();
    pieces_.back() = std::move(piece);
  }
  std::size_t waiting() {
    MutexLock lock(mu_);
    return pieces_.size() - next_;
  }
  // Returns true if work is queued and fewer than kLoadThreads tasks are active. The caller must
  // then schedule another task, which this function has already counted.
  bool WantsTask() {
    MutexLock lock(mu_);
    if (next_ == pieces_.size() || tasks_ == kLoadThreads) return false;
    ++tasks_;
    return true;
  }
  void Task() {
    while (BuildNext()) {
    }
    MutexLock lock(mu_);
    --tasks_;
  }

  // Takes the oldest buffer from the queue and builds its table. Returns false if the queue is
  // empty.
  bool BuildNext() {
    Piece* piece = nullptr;
    {
      MutexLock lock(mu_);
      if (next_ == pieces_.size()) return false;
      piece = pieces_[next_++].get();
      ++building_;
    }
    Status built = Build(*piece);
    MutexLock lock(mu_);
    if (failure_.ok()) failure_ = std::move(built);
    spare_.push_back(std::move(piece->memory));
    --building_;
    changed_.NotifyAll();
    return true;
  }

  Status failure() {
    MutexLock lock(mu_);
    return failure_;
  }
  // Discards the queued buffers and tells running table builds to stop. Returns when no table is
  // being built any more.
  void Abandon() {
    stop_.store(true, std::memory_order_relaxed);
    MutexLock lock(mu_);
    next_ = pieces_.size();
    AwaitBuilt();
  }
  // Waits until no table is being built.
  // REQUIRES: no buffer is waiting in the queue.
  void Await() {
    MutexLock lock(mu_);
    AwaitBuilt();
  }
  // Returns all tables that have been built, in key order.
  // REQUIRES: no buffer is waiting in the queue, and no table is being built.
  std::vector<FileMetadata> TakeFiles() {
    MutexLock lock(mu_);
    std::vector<FileMetadata> files;
    for (const std::unique_ptr<Piece>& piece : pieces_) {
      std::move(piece->files.begin(), piece->files.end(), std::back_inserter(files));
    }
    pieces_.clear();
    next_ = 0;
    return files;
  }

 private:
  void AwaitBuilt() REQUIRES(mu_) {
    while (building_ > 0) executor_.Wait(mu_, changed_);
  }

  Status Build(Piece& piece) {
    return CatchOutOfMemory("a bulk load", [&] {
      const SpaceGate::Inside inside = reserve_.EnterJob();
      return reserve_.RetryUsingSurplus([&] { return BuildBesideReserve(piece); });
    });
  }

  Status BuildBesideReserve(Piece& piece) {
    if (!context_.reserve.held()) return context_.reserve.GivenUp();
    ASSIGN_OR_RETURN(std::vector<FileMetadata> files,
                     BuildTables({piece.memory.data(), piece.used}));
    if (!context_.reserve.held()) {
      // The reserve was released meanwhile, so the tables may have taken its space.
      NewFiles unwanted(context_);
      for (const FileMetadata& file : files) unwanted.Add(file.number);
      return context_.reserve.GivenUp();
    }
    piece.files = std::move(files);
    return OkStatus();
  }

  Result<std::vector<FileMetadata>> BuildTables(std::string_view entries) {
    TableWriter writer(output_, options_,
                       {.origin = TableOrigin::kIngest, .id = 0, .output_level = 0, .inputs = {}},
                       {});
    while (!entries.empty()) {
      const std::size_t key_size = LoadFixed32(entries.data());
      const std::size_t value_size = LoadFixed32(entries.data() + kSizes / 2);
      entries.remove_prefix(kSizes);
      RETURN_IF_ERROR(writer.Add(entries.substr(0, key_size), PackTrailer(0, Kind::kPut),
                                 entries.substr(key_size, value_size)));
      entries.remove_prefix(key_size + value_size);
    }
    return writer.Finish();
  }

  EngineContext& context_;
  Executor& executor_;
  ReserveManager& reserve_;
  std::atomic<bool> stop_{false};
  OutputContext output_;
  const TableOptions options_;

  Mutex mu_;
  CondVar changed_;                                            // notified when a build ends
  std::deque<std::unique_ptr<Piece>> pieces_ GUARDED_BY(mu_);  // in key order
  // The index in pieces_ of the first buffer whose table has not been started.
  std::size_t next_ GUARDED_BY(mu_) = 0;
  std::size_t building_ GUARDED_BY(mu_) = 0;
  int tasks_ GUARDED_BY(mu_) = 0;  // the number of tasks that are scheduled or running
  std::vector<AlignedBuffer> spare_ GUARDED_BY(mu_);
  Status failure_ GUARDED_BY(mu_);  // the first build error
};

BulkTables::Alive::Alive(EngineContext& context) : context_(context) {
  context_.counters.bulk_loads.fetch_add(1, std::memory_order_relaxed);
}

BulkTables::Alive::~Alive() {
  context_.counters.bulk_loads.fetch_sub(1, std::memory_order_release);
}

BulkTables::BulkTables(EngineContext& context, Executor& executor, LsmTree& tree,
                       ReserveManager& reserve)
    : alive_(context),
      executor_(executor),
      piece_bytes_(std::min(context.options.table_size, context.blocks.budget() / 8)),
      builder_(std::make_shared<PieceBuilder>(context, executor, tree, reserve)),
      made_(context) {}

BulkTables::~BulkTables() {
  builder_->Abandon();
  for (const FileMetadata& file : builder_->TakeFiles()) made_.Add(file.number);
}

Status BulkTables::Add(std::string_view key, std::string_view value) {
  const std::size_t size = kSizes + key.size() + value.size();
  char* out = filling_ == nullptr ? nullptr : filling_->Room(size);
  if (out == nullptr) {
    if (filling_ != nullptr) RETURN_IF_ERROR(HandOver());
    filling_ = builder_->NewPiece(std::max(size, piece_bytes_));
    out = filling_->Room(size);
  }
  StoreFixed32(out, static_cast<std::uint32_t>(key.size()));
  StoreFixed32(out + kSizes / 2, static_cast<std::uint32_t>(value.size()));
  std::memcpy(out + kSizes, key.data(), key.size());
  if (!value.empty()) std::memcpy(out + kSizes + key.size(), value.data(), value.size());
  return OkStatus();
}

Status BulkTables::HandOver() {
  builder_->Offer(filling_);
  if (builder_->WantsTask()) {
    executor_.Schedule(Lane::kLoad, [builder = builder_] { builder->Task(); });
  }
  while (builder_->waiting() > 1) builder_->BuildNext();
  return builder_->failure();
}

Result<std::vector<FileMetadata>> BulkTables::Finish() {
  if (filling_ != nullptr) builder_->Offer(filling_);
  while (builder_->BuildNext()) {
  }
  builder_->Await();
  RETURN_IF_ERROR(builder_->failure());
  std::vector<FileMetadata> files = builder_->TakeFiles();
  for (const FileMetadata& file : files) made_.Add(file.number);
  return files;
}

}  // namespace beachdb
