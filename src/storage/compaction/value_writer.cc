#include "compaction/value_writer.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/try.h"

namespace beachdb {
namespace {

TableJob ForValueTable(TableJob job) {
  job.is_value_table = true;
  return job;
}

}  // namespace

// With a block size of one byte, every value gets a block of its own.
ValueWriter::ValueWriter(OutputContext& output, TableJob job)
    : compression_(output.separation.compression),
      writer_(output, {.block_size = 1, .filter_bits_per_key = 0, .compression = compression_},
              ForValueTable(std::move(job)),
              {.table_size = output.separation.table_size, .grandparents = {}}) {}

Result<Reference> ValueWriter::Add(std::string_view user_key, Seqno seqno, std::string_view value,
                                   bool warm) {
  RETURN_IF_ERROR(writer_.Add(user_key, PackTrailer(seqno, kSeparatedValue), value, warm));
  const Reference reference{.origin = writer_.number(), .size = value.size()};
  written_[reference.origin] += ValueCount::Of(reference);
  return reference;
}

Status ValueWriter::Finish(JobResult& result) { return Describe(writer_.Finish(), result); }
Status ValueWriter::Close(JobResult& result) { return Describe(writer_.Close(), result); }

Status ValueWriter::Describe(Result<std::vector<FileMetadata>> files, JobResult& result) {
  RETURN_IF_ERROR(files);
  for (FileMetadata& file : *files) {
    const std::uint64_t number = file.number;
    file.endings.reset();  // expiry times are kept in the references
    result.value_tables.push_back({.file = std::make_shared<const FileMetadata>(std::move(file)),
                                   .first_origin = number,
                                   .last_origin = number,
                                   .compression = compression_,
                                   .total = written_[number],
                                   .dead = {}});
  }
  result.warm_values = writer_.TakeWarmBlocks();
  return OkStatus();
}

}  // namespace beachdb
