#include "background/job_output.h"

#include <utility>

namespace beachdb {

Compression CompressionAt(int level, const Version& version, const Options& options) {
  if (level == 0) return Compression::kNone;
  return level >= version.DeepestLevel() ? options.bottom_compression : options.compression;
}

std::vector<std::uint64_t> NumbersOf(const JobResult& job) {
  std::vector<std::uint64_t> numbers;
  numbers.reserve(job.outputs.size() + job.value_tables.size());
  for (const FileMetadata& file : job.outputs) numbers.push_back(file.number);
  for (const ValueTable& table : job.value_tables) numbers.push_back(table.file->number);
  return numbers;
}

Event EventOf(EventKind kind, const JobResult& job, const std::vector<std::uint64_t>& made) {
  return {.kind = kind,
          .outputs = made,
          .bytes_read = job.bytes_read,
          .bytes_written = job.bytes_written + ValueTotals::Of(job.value_tables).file_bytes,
          .entries = job.entries_in,
          .shadowed = job.entries_dropped - job.tombstones_dropped,
          .tombstones_dropped = job.tombstones_dropped};
}

void Describe(const CompactionPlan& plan, Event& event) {
  event.detail = plan.reason;
  event.input_level = plan.input_level;
  event.output_level = plan.output_level;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) event.inputs.push_back(file->number);
  }
}

JobStats JobOf(const CompactionPlan& plan, std::uint64_t job) {
  Event event;
  Describe(plan, event);
  return {.kind = plan.work == PlanWork::kValueGc ? EventKind::kCollection : EventKind::kCompaction,
          .job = job,
          .reason = plan.reason,
          .input_level = plan.input_level,
          .output_level = plan.output_level,
          .inputs = std::move(event.inputs),
          .input_bytes = SizeOf(plan.inputs) + SizeOf(plan.overlapping)};
}

std::uint64_t InputEntries(const CompactionPlan& plan) {
  std::uint64_t entries = 0;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) entries += file->entries;
  }
  return entries;
}

}  // namespace beachdb
