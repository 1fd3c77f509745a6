#include "recovery/replay.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <new>
#include <utility>

#include "base/failpoint.h"
#include "base/out_of_memory.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "format/file_names.h"
#include "kv/batch_format.h"
#include "kv/sorted_batches.h"
#include "tree/output_context.h"

namespace beachdb {

// A segment is a group of consecutive WAL batches that are replayed together, and it must fit in
// one memtable. A memtable needs more memory than the batches themselves, so segment_bytes_ is only
// three quarters of the write buffer size.
Replay::Replay(EngineContext& context, Executor& executor, LsmTree& tree,
               const std::vector<std::uint64_t>& logs, Target target)
    : context_(context),
      executor_(executor),
      logs_(logs),
      target_(target),
      oldest_log_(tree.manifest_state().log_number),
      segment_bytes_(context.options.write_buffer / 4 * 3),
      output_(OutputOf(context, tree, never_)),
      segment_pages_((kTasksMax + 1) * context.options.write_buffer,
                     [&context](std::int64_t bytes) { context.blocks.Charge(bytes); }) {}

// Removes the tables that were written but never installed, which happens if the replay failed.
// Otherwise each attempt to recover on a full disk would leave even less free space.
Replay::~Replay() {
  const Status written = AwaitTasks(0);
  if (!written.ok()) context_.logger.Info("replay: " + written.ToString());
  const VersionEdit unwanted = TakeEdit();
  for (const FileMetadata* file : AddedFiles(unwanted)) {
    const std::string path = JoinPath(context_.directory, TableName(file->number));
    // FAILPOINT: recovery_discard
    const Status removed = Step("recovery_discard", [&] { return context_.fs.RemoveFile(path); });
    if (!removed.ok()) context_.logger.Warning("removing " + path + ": " + removed.ToString());
  }
}

void Replay::Segment::Add(Seqno first_seqno, std::string_view batch) {
  const std::size_t before = memory_.MemoryUsage();
  char* const bytes = memory_.Allocate(batch.size());
  std::memcpy(bytes, batch.data(), batch.size());
  void* const place = memory_.AllocateAligned(sizeof(Batch), alignof(Batch));
  auto* const added = new (place) Batch{nullptr, first_seqno, {bytes, batch.size()}};
  *end_ = added;
  end_ = &added->next;
  size_ += batch.size();
  last_seqno = first_seqno + BatchCount(batch) - 1;
  const std::size_t grown = memory_.MemoryUsage() - before;
  if (grown > 0) budget_.Charge(static_cast<std::int64_t>(grown));
}

Status Replay::Apply(Seqno seqno, std::uint64_t applied_index, std::string_view batch) {
  if (segment_ == nullptr) segment_ = std::make_unique<Segment>(context_.blocks, segment_pages_);
  applied_index_ = std::max(applied_index_, applied_index);
  segment_->Add(seqno, batch);
  segment_->applied_index = applied_index_;
  return segment_->size() >= segment_bytes_ ? FinishSegment() : OkStatus();
}

Status Replay::FinishSegment() {
  if (segment_ == nullptr) return OkStatus();
  std::shared_ptr<const Segment> segment = std::move(segment_);
  if (target_ == Target::kMemTables) {
    // Record all replayed WAL files in every recovered memtable. None of the files may be removed
    // until the last recovered memtable has been flushed.
    held_.push_back({.table = MakeMemTable(*segment),
                     .log = nullptr,
                     .log_number = oldest_log_,
                     .logs = logs_,
                     .last_seqno = segment->last_seqno,
                     .applied_index = segment->applied_index});
    return OkStatus();
  }
  RETURN_IF_ERROR(AwaitTasks(kTasksMax - 1));
  {
    MutexLock lock(mu_);
    ++tasks_running_;
  }
  // Run each task on a different thread pool (lane) of the executor. These three pools have no
  // other work during recovery.
  constexpr std::array<Lane, kTasksMax> kLaneOf = {Lane::kFlush, Lane::kFetch, Lane::kCompact};
  executor_.Schedule(
      kLaneOf[tasks_begun_++ % kTasksMax], [this, segment = std::move(segment)]() mutable {
        const Status written = CatchOutOfMemory("a recovery", [&] { return WriteTable(*segment); });
        segment.reset();
        MutexLock lock(mu_);
        if (outcome_.ok()) outcome_ = written;
        --tasks_running_;
        progress_.NotifyAll();
      });
  return OkStatus();
}

Status Replay::Finish() {
  RETURN_IF_ERROR(FinishSegment());
  return AwaitTasks(0);
}

Status Replay::AwaitTasks(int count) {
  MutexLock lock(mu_);
  while (tasks_running_ > count) executor_.Wait(mu_, progress_);
  return std::exchange(outcome_, OkStatus());
}

VersionEdit Replay::TakeEdit() {
  MutexLock lock(mu_);
  // Order the tables by seqno, because the tasks may have finished in any order.
  std::sort(edit_.added.begin(), edit_.added.end(), [](const auto& a, const auto& b) {
    return a.file.smallest_seqno < b.file.smallest_seqno;
  });
  return std::exchange(edit_, {});
}

MemTableRef Replay::MakeMemTable(const Segment& segment) const {
  MemTableRef table = NewMemTable(context_, segment.size());
  for (const Segment::Batch* batch = segment.first(); batch != nullptr; batch = batch->next) {
    const std::size_t memory = table->MemoryUsage();
    table->Apply(batch->bytes, batch->first_seqno);
    const std::size_t grown = table->MemoryUsage() - memory;
    if (grown > 0) context_.blocks.Charge(static_cast<std::int64_t>(grown));
  }
  return table;
}

Status Replay::WriteTable(const Segment& segment) {
  SortedBatches entries;
  for (const Segment::Batch* batch = segment.first(); batch != nullptr; batch = batch->next) {
    entries.Add(batch->bytes, batch->first_seqno);
  }
  entries.Sort();
  const auto memory = static_cast<std::int64_t>(entries.MemoryUsage());
  context_.blocks.Charge(memory);
  const TableOptions options{.block_size = context_.options.block_size,
                             .filter_bits_per_key = context_.options.filter_bits_per_key,
                             .compression = Compression::kNone};
  // No snapshot survives a restart, so only the newest version of each key is kept.
  Result<JobResult> written = RunFlush(output_, options, entries, entries.ranges(), {}, 0, logs_);
  context_.blocks.Charge(-memory);
  if (!written.ok()) return written.error();
  MutexLock lock(mu_);
  for (FileMetadata& file : written->outputs) edit_.added.push_back({0, std::move(file)});
  for (ValueTable& table : written->value_tables) edit_.added_values.push_back(std::move(table));
  return OkStatus();
}

}  // namespace beachdb
