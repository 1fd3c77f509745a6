#include "background/job_output.h"

namespace beachdb {

OutputContext OutputOf(EngineContext& context, LsmTree& tree, const std::atomic<bool>& stop,
                       BlockCache* cache) {
  return {.fs = context.fs,
          .clock = context.clock,
          .directory = context.directory,
          .database = context.database,
          .io = context.options.direct_writes ? IoMode::kDirect : IoMode::kBuffered,
          .new_file_number = [&tree] { return tree.NewFileNumber(); },
          .cache = cache,
          .stop = stop};
}

Compression CompressionAt(int level, const Version& version, const Options& options) {
  if (level == 0) return Compression::kNone;
  return level >= version.DeepestLevel() ? options.bottom_compression : options.compression;
}

std::vector<std::uint64_t> NumbersOf(const std::vector<FileMetadata>& files) {
  std::vector<std::uint64_t> numbers;
  numbers.reserve(files.size());
  for (const FileMetadata& file : files) numbers.push_back(file.number);
  return numbers;
}

Event EventOf(EventKind kind, const JobResult& job, const std::vector<std::uint64_t>& made) {
  return {.kind = kind,
          .outputs = made,
          .bytes_read = job.bytes_read,
          .bytes_written = job.bytes_written,
          .entries = job.entries_in,
          .shadowed = job.entries_dropped - job.tombstones_dropped,
          .tombstones_dropped = job.tombstones_dropped};
}

}  // namespace beachdb
