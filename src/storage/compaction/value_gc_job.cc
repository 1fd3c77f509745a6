#include "compaction/value_gc_job.h"

#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "compaction/value_writer.h"
#include "kv/merging_iterator.h"

namespace beachdb {

Result<JobResult> RunValueGc(OutputContext output, std::span<const ValueTable> inputs,
                                const TableOpener& open, const ReferenceTest& is_referenced,
                                std::uint64_t job_id) {
  JobResult result;
  TableJob job{.origin = TableOrigin::kValueGc, .id = job_id, .output_level = 0, .inputs = {}};
  std::vector<FileRunIterator> sources;
  for (const ValueTable& table : inputs) {
    job.inputs.push_back(table.file->number);
    result.entries_in += table.total.values;
    if (table.live().values == 0) continue;
    result.bytes_read += table.file->size;
    sources.emplace_back(FileRun({table.file}, open), ScanKind::kCompact);
  }
  output.separation.table_size = UINT64_MAX;  // one interval of origins needs one table
  ValueWriter writer(output, std::move(job));
  MergingIterator<FileRunIterator> merged(std::move(sources));
  ValueCount kept;
  std::uint64_t taken = 0;
  for (merged.SeekToFirst(); merged.Valid(); merged.Next()) {
    if (output.progress != nullptr) output.progress->Take(++taken);
    const Seqno seqno = TrailerSeqno(merged.trailer());
    ASSIGN_OR_RETURN(const bool live, is_referenced(merged.user_key(), seqno));
    if (!live) continue;
    ASSIGN_OR_RETURN(const Reference copy, writer.Add(merged.user_key(), seqno, merged.value(),
                                                      merged.current().from_cache()));
    kept += ValueCount::Of(copy);
  }
  RETURN_IF_ERROR(merged.status());
  if (const ValueCount live = ValueTotals::Of(inputs).live; kept != live) {
    return Error(Code::kCorruption, "collection " + std::to_string(job_id) +
                                        ": found references to " + kept.ToString() +
                                        " where the manifest counts " + live.ToString() +
                                        "; nothing was changed, verify the tables");
  }
  RETURN_IF_ERROR(writer.Finish(result));
  result.entries_dropped = result.entries_in - kept.values;
  for (ValueTable& table : result.value_tables) {
    table.first_origin = inputs.front().first_origin;
    table.last_origin = inputs.back().last_origin;
  }
  return result;
}

}  // namespace beachdb
