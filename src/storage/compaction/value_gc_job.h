// Executes a collection, which copies the live values of neighbouring value tables into one new
// value table. The new table takes over the origins of its inputs, so no reference changes.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "beachdb/result.h"
#include "compaction/file_run.h"
#include "compaction/table_writer.h"
#include "manifest/value_table.h"

namespace beachdb {

// A callback that returns true if a table holds a reference with exactly this key and seqno.
using ReferenceTest = std::function<Result<bool>(std::string_view key, Seqno seqno)>;

// Copies the values of `inputs` for which `is_referenced` returns true. The result has one value
// table, or none if no value is live. An input without live values is not read.
//
// `inputs` and `is_referenced` must describe the same version. The job compares the values that it
// keeps with the counts of `inputs`, and returns kCorruption if they differ.
//
// Errors: the same as for RunCompaction.
Result<JobResult> RunValueGc(OutputContext output, std::span<const ValueTable> inputs,
                                const TableOpener& open, const ReferenceTest& is_referenced,
                                std::uint64_t job_id);

}  // namespace beachdb
