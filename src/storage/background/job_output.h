// Describes the jobs that write tables, and their results, for events and statistics.
#pragma once

#include <cstdint>
#include <vector>

#include "beachdb/events.h"
#include "beachdb/stats.h"
#include "compaction/compaction_picker.h"
#include "compaction/table_writer.h"
#include "tree/output_context.h"

namespace beachdb {

// Returns the compression for tables that a compaction writes to `level`.
Compression CompressionAt(int level, const Version& version, const Options& options);

// Returns the file numbers of all tables that `job` has written, including value tables.
std::vector<std::uint64_t> NumbersOf(const JobResult& job);
// Returns the event that reports a finished job. `made` holds the numbers of its output tables.
Event EventOf(EventKind kind, const JobResult& job, const std::vector<std::uint64_t>& made);
// Copies the reason, the levels and the input file numbers of `plan` into `event`.
void Describe(const CompactionPlan& plan, Event& event);
// Describes the job number `job`, which executes `plan`, for the list of running jobs.
JobStats JobOf(const CompactionPlan& plan, std::uint64_t job);
std::uint64_t InputEntries(const CompactionPlan& plan);

}  // namespace beachdb
