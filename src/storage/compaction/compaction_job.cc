#include "compaction/compaction_job.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "compaction/compaction_iterator.h"
#include "compaction/keys_below.h"
#include "compaction/range_stripes.h"
#include "compaction/separating_writer.h"
#include "kv/merging_iterator.h"

namespace beachdb {
namespace {

// Appends the range tombstones of `files` to `out`. The tombstones point into memory that the open
// tables own, so the tables are added to `held` to keep them open.
Status CollectRanges(const std::vector<FileRef>& files, const TableOpener& open,
                     std::vector<std::shared_ptr<Table>>& held, std::vector<RangeTombstone>& out) {
  for (const FileRef& file : files) {
    if (file->range_tombstones == 0) continue;
    ASSIGN_OR_RETURN(std::shared_ptr<Table> table, open(file));
    for (std::size_t i = 0; i < table->ranges().size(); ++i) out.push_back(table->ranges()[i]);
    held.push_back(std::move(table));
  }
  return OkStatus();
}

// Returns the files that the compaction must merge. A file is appended to `hidden` instead if the
// range tombstones in `ranges` delete all of its entries.
std::vector<FileRef> NotHidden(const std::vector<FileRef>& files, const RangeStripes& ranges,
                               std::vector<FileRef>& hidden) {
  std::vector<FileRef> kept;
  for (const FileRef& file : files) (ranges.Hides(*file) ? hidden : kept).push_back(file);
  if (kept.size() < files.size()) RARE_BRANCH("compaction_drops_file_unread");
  return kept;
}

// Returns the largest user key of all files in the plan.
std::string LargestKey(const CompactionPlan& plan) {
  std::string_view largest;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) largest = std::max(largest, std::string_view(file->largest));
  }
  return std::string(largest);
}

// Returns a merging iterator over the input files, with the newest data as its first source. Level
// 0 tables can overlap, so each one is a separate source. The files of a deeper level do not
// overlap, so together they form one source.
MergingIterator<FileRunIterator> Inputs(int input_level, const std::vector<FileRef>& inputs,
                                        const std::vector<FileRef>& overlapping,
                                        const TableOpener& open) {
  std::vector<FileRunIterator> sources;
  if (input_level == 0) {
    for (const FileRef& run : inputs) {
      sources.emplace_back(FileRun({run}, open), ScanKind::kCompact);
    }
  } else if (!inputs.empty()) {
    sources.emplace_back(FileRun(inputs, open), ScanKind::kCompact);
  }
  if (!overlapping.empty()) {
    sources.emplace_back(FileRun(overlapping, open), ScanKind::kCompact);
  }
  return MergingIterator<FileRunIterator>(std::move(sources));
}

// Adds the references in `file` to `counts`, unless there is an error.
Status ReadReferences(const FileRef& file, const TableOpener& open, ReferenceCounts& counts) {
  if (file->references.values == 0) return OkStatus();
  ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, open(file));
  ReferenceTally tally;
  TableIterator entry(*table, ScanKind::kCompact);
  for (entry.SeekToFirst(); entry.Valid(); entry.Next()) {
    const Kind kind = TrailerKind(entry.trailer());
    if (IsReference(kind)) tally.Add(kind, entry.value());
  }
  RETURN_IF_ERROR(entry.status());
  for (const auto& [origin, count] : tally.counts()) counts[origin] += count;
  return OkStatus();
}

// Adds the references in the tables `corrupt` to `counts` without reading those tables. Every live
// value has exactly one reference, so they refer to the live values that no other table refers to.
Status DeriveReferences(const std::vector<FileRef>& corrupt, const Version& version,
                        const TableOpener& open, ReferenceCounts& counts) {
  ReferenceCounts others;
  for (const auto& files : version.levels) {
    for (const FileRef& file : files) {
      const auto is_file = [&](const FileRef& table) { return table->number == file->number; };
      if (std::none_of(corrupt.begin(), corrupt.end(), is_file))
        RETURN_IF_ERROR(ReadReferences(file, open, others));
    }
  }
  std::vector<ValueCount> rest;
  rest.reserve(version.values.size());
  for (const ValueTable& table : version.values) rest.push_back(table.live());
  for (const auto& [origin, count] : others) {
    const std::size_t i = version.FindOrigin(origin);
    if (i == rest.size() || !rest[i].Covers(count)) {
      return Error(Code::kCorruption, "the tables refer to more values than the manifest counts");
    }
    rest[i] -= count;
  }
  for (std::size_t i = 0; i < rest.size(); ++i) {
    if (rest[i].values > 0) counts[version.values[i].first_origin] += rest[i];
  }
  return OkStatus();
}

}  // namespace

Status CountReferences(const std::vector<FileRef>& files, const Version& version,
                       const TableOpener& open, ReferenceCounts& counts) {
  std::vector<FileRef> corrupt;
  Status corruption;
  for (const FileRef& file : files) {
    Status read = ReadReferences(file, open, counts);
    if (read.ok()) continue;
    if (read.error().code() != Code::kCorruption) return read;
    corrupt.push_back(file);
    corruption = std::move(read);
  }
  if (corrupt.empty() || DeriveReferences(corrupt, version, open, counts).ok()) return OkStatus();
  return corruption;
}

Result<CompactionResult> RunCompaction(OutputContext& output, const TableOptions& options,
                                       const CompactionPlan& plan, const Version& version,
                                       const TableOpener& open, std::vector<Seqno> snapshots,
                                       const CompactionLimits& limits, std::uint64_t job_id,
                                       std::uint64_t now, const ObsoleteTest& is_obsolete) {
  CHECK(!plan.inputs.empty() && plan.work == PlanWork::kMerge);
  CompactionResult result;
  TableJob job{.origin = TableOrigin::kCompaction,
               .id = job_id,
               .output_level = plan.output_level,
               .inputs = {}};
  std::vector<std::shared_ptr<Table>> held;
  std::vector<RangeTombstone> tombstones;
  RETURN_IF_ERROR(CollectRanges(plan.inputs, open, held, tombstones));
  RETURN_IF_ERROR(CollectRanges(plan.overlapping, open, held, tombstones));
  RangeStripes own(SnapshotStripes(snapshots), tombstones);
  std::optional<RangeStripes> with_deleted;
  if (!plan.deleted.empty()) {
    for (const DeletedRange& range : plan.deleted) {
      tombstones.push_back({range.begin, range.end, range.seqno});
    }
    with_deleted.emplace(SnapshotStripes(snapshots), tombstones);
  }
  RangeStripes& ranges = with_deleted.has_value() ? *with_deleted : own;
  std::vector<FileRef> hidden;
  const std::vector<FileRef> inputs = NotHidden(plan.inputs, ranges, hidden);
  const std::vector<FileRef> overlapping = NotHidden(plan.overlapping, ranges, hidden);

  const auto consume = [&](int level, const std::vector<FileRef>& files) {
    for (const FileRef& file : files) {
      job.inputs.push_back(file->number);
      result.edit.removed.push_back({level, file->number});
      // Start by counting all input entries as dropped. The code below subtracts the entries of the
      // files that are actually read. What remains is the number of entries in files that are
      // dropped without being read.
      result.job.entries_dropped += file->entries;
    }
  };
  consume(plan.input_level, plan.inputs);
  consume(plan.output_level, plan.overlapping);
  std::uint64_t entries_expected = 0;
  for (const auto* files : {&inputs, &overlapping}) {
    for (const FileRef& file : *files) {
      result.job.bytes_read += file->size;
      entries_expected += file->entries;
    }
  }
  result.job.entries_dropped -= entries_expected;

  MergingIterator<FileRunIterator> merged = Inputs(plan.input_level, inputs, overlapping, open);
  KeysBelow below(version, plan.output_level, plan.inputs.back()->smallest_seqno);
  // Split the output into several tables only if the output level is deeper than level 0. In level
  // 0, each sorted run must be a single table.
  TableCuts cuts;
  if (plan.output_level > 0) cuts = {limits.table_size, plan.grandparents};
  SeparatingWriter writer(output, options, job, std::move(cuts));
  const std::string largest = LargestKey(plan);
  writer.SetRanges(own.Remaining(&below), largest);
  CompactionIterator<MergingIterator<FileRunIterator>> survivors(merged, std::move(snapshots),
                                                                 &below, &ranges, now);
  for (survivors.SeekToFirst(); survivors.Valid(); survivors.Next()) {
    if (is_obsolete) [[unlikely]] {
      ASSIGN_OR_RETURN(const bool obsolete, is_obsolete(survivors.user_key(), survivors.trailer()));
      result.job.entries_dropped += obsolete ? 1 : 0;
      if (obsolete) continue;
    }
    RETURN_IF_ERROR(writer.Add(survivors.user_key(), survivors.trailer(), survivors.value(),
                               merged.current().from_cache()));
    if (output.progress != nullptr) output.progress->Take(survivors.counts().entries_in);
  }
  RETURN_IF_ERROR(survivors.status());
  result.job.entries_in = survivors.counts().entries_in;
  if (result.job.entries_in != entries_expected) {
    // The number of entries read differs from the number that the manifest records. Fail the
    // compaction, because replacing the inputs with this output could lose data.
    return Error(Code::kCorruption,
                 "compaction " + std::to_string(job_id) + " into level " +
                     std::to_string(plan.output_level) + ": read " +
                     std::to_string(result.job.entries_in) + " entries where the manifest counts " +
                     std::to_string(entries_expected) + "; nothing was changed, verify the tables");
  }
  result.job.entries_in += result.job.entries_dropped;  // include the files that were not read
  // The values of all references that the inputs had and the outputs lack are dead now.
  ReferenceCounts& dropped = result.edit.dropped_references;
  dropped = survivors.references_in();
  SubtractReferences(writer.references_kept(), dropped);
  RETURN_IF_ERROR(CountReferences(hidden, version, open, dropped));
  RETURN_IF_ERROR(writer.Finish(result.job));
  result.edit.added_values = result.job.value_tables;

  result.job.entries_dropped += survivors.counts().dropped();
  result.job.tombstones_dropped = survivors.counts().tombstones_done;
  for (const FileMetadata& file : result.job.outputs) {
    // Check that the output does not extend past the largest input key. Otherwise the output could
    // overlap a file that is not part of this compaction.
    INVARIANT(file.largest <= largest);
    result.edit.added.push_back({plan.output_level, file});
  }
  return result;
}

}  // namespace beachdb
