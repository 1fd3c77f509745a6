// Executes a compaction plan. It merges tables from two levels into new tables in the deeper level.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "compaction/file_run.h"
#include "compaction/table_writer.h"
#include "manifest/version_edit.h"

namespace beachdb {

struct CompactionResult {
  VersionEdit edit;  // removes the plan's files and adds the outputs
  JobResult job;
};

// A callback that returns true if the compaction may drop an entry because of data in other tables.
// For example, a table outside the compaction may hold a newer version of the entry's key.
using ObsoleteTest = std::function<Result<bool>(std::string_view key, std::uint64_t trailer)>;

// Adds the references in `files` to `counts`. A job calls this for the tables that it drops as a
// whole. Tables without references are not read. The references of corrupt tables are derived from
// all other tables of `version`, which must hold `files`. If that fails too, the corruption is
// returned.
Status CountReferences(const std::vector<FileRef>& files, const Version& version,
                       const TableOpener& open, ReferenceCounts& counts);

// Reads the plan's files through `open`, drops the entries that no reader can see
// (compaction_iterator.h), and writes the rest to tables of about `limits.table_size` bytes.
// Returns the resulting version edit. Nothing takes effect until the caller applies that edit. A
// file that the plan's range tombstones cover completely is dropped without being merged.
//
// `version` may be the version that the plan was made from, or any later one. `snapshots` lists the
// live snapshots in ascending order, and must be taken after the plan was made. `options` are the
// table options of the output level. Puts that have expired by `now` are dropped.
//
// REQUIRES: plan.work is kMerge, and the plan's files are marked busy so that no other job uses
// them.
// Thread safety: jobs may run concurrently if their plans have no files in common.
// Errors: returns read errors (with the file and offset) and write errors, or kShutDown once
// output.stop is true. After an error, no output file remains and the inputs are unchanged.
Result<CompactionResult> RunCompaction(OutputContext& output, const TableOptions& options,
                                       const CompactionPlan& plan, const Version& version,
                                       const TableOpener& open, std::vector<Seqno> snapshots,
                                       const CompactionLimits& limits, std::uint64_t job_id,
                                       std::uint64_t now = 0, const ObsoleteTest& is_obsolete = {});

}  // namespace beachdb
