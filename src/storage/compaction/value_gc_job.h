// Executes a garbage collection, which copies the live values of neighbouring value tables into one
// new value table. The new table takes over the origins of its inputs, so no reference changes.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "base/logger.h"
#include "beachdb/result.h"
#include "compaction/file_run.h"
#include "compaction/table_writer.h"
#include "compaction/value_gc_picker.h"
#include "manifest/value_table.h"

namespace beachdb {

// Fills in range.largely_inside. It reads the indexes of the value tables, but no values.
// REQUIRES: the files of `version` are not removed during the call.
Status MeasureValueTables(const Version& version, const TableOpener& open, ValueGcRange& range);

// A callback that returns true if a table holds a reference with exactly this key and seqno.
using ReferenceTest = std::function<Result<bool>(std::string_view key, Seqno seqno)>;

// Copies the values of `inputs` for which `is_referenced` returns true. The result has one value
// table, or none if no value is live. An input without live values is not read.
//
// `inputs` and `is_referenced` must describe the same version. The job compares the values that it
// keeps with the counts of `inputs`, and returns kCorruption if they differ. If they are equal,
// every live value was readable. A corrupt block then only causes a warning to `logger`.
//
// Errors: the same as for RunCompaction.
Result<JobResult> RunValueGc(OutputContext output, std::span<const ValueTable> inputs,
                             const TableOpener& open, const ReferenceTest& is_referenced,
                             std::uint64_t job_id, const Logger& logger);

}  // namespace beachdb
