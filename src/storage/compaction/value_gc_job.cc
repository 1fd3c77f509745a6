#include "compaction/value_gc_job.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "compaction/value_writer.h"
#include "kv/internal_key.h"
#include "sstable/block_scanner.h"
#include "sstable/data_block.h"

namespace beachdb {
namespace {

// Reads the values of one value table in order. Unlike a TableIterator, it continues after a
// corrupt block.
class ValueScan {
 public:
  explicit ValueScan(std::shared_ptr<Table> table)
      : table_(std::move(table)), scanner_(table_->blocks(), ScanKind::kCompact) {}

  // Moves to the next readable value, and returns false if there is none. Stores the error of a
  // corrupt block in `damage`, unless that already holds an error.
  Result<bool> Next(Status& damage) {
    while (next_entry_ == entries_) {
      if (next_block_ == scanner_.blocks()) return false;
      const Result<DataBlock> block = scanner_.Fetch(next_block_++, ScanStep::kForward);
      if (block.ok()) {
        block_ = *block;
        entries_ = block_.size();
        next_entry_ = 0;
      } else if (block.error().code() != Code::kCorruption) {
        return block.error();
      } else if (damage.ok()) {
        damage = block.error();
      }
    }
    block_.CopyKey(next_entry_, &key_);
    entry_ = block_.At(next_entry_++);
    return true;
  }

  std::string_view key() const { return key_; }
  std::uint64_t trailer() const { return entry_.trailer; }
  std::string_view value() const { return entry_.value; }
  bool from_cache() const { return scanner_.from_cache(); }

 private:
  const std::shared_ptr<Table> table_;
  BlockScanner scanner_;
  std::uint32_t next_block_ = 0;
  DataBlock block_;
  std::uint32_t entries_ = 0;
  std::uint32_t next_entry_ = 0;
  std::string key_;
  DataBlock::Entry entry_{};
};

// Copies the referenced values of `scans` to `writer` in key order, and returns their count.
Result<ValueCount> CopyReferenced(std::vector<std::unique_ptr<ValueScan>> scans,
                                  const ReferenceTest& is_referenced, ValueWriter& writer,
                                  JobProgress* progress, Status& damage) {
  const auto is_later = [](const auto& a, const auto& b) {
    return CompareInternal(a->key(), a->trailer(), b->key(), b->trailer()) > 0;
  };
  std::make_heap(scans.begin(), scans.end(), is_later);
  ValueCount kept;
  for (std::uint64_t taken = 1; !scans.empty(); ++taken) {
    if (progress != nullptr) progress->Take(taken);
    std::pop_heap(scans.begin(), scans.end(), is_later);
    ValueScan& scan = *scans.back();
    const Seqno seqno = TrailerSeqno(scan.trailer());
    ASSIGN_OR_RETURN(const bool live, is_referenced(scan.key(), seqno));
    if (live) {
      ASSIGN_OR_RETURN(const Reference copy,
                       writer.Add(scan.key(), seqno, scan.value(), scan.from_cache()));
      kept += ValueCount::Of(copy);
    }
    ASSIGN_OR_RETURN(const bool has_more, scan.Next(damage));
    has_more ? std::push_heap(scans.begin(), scans.end(), is_later) : scans.pop_back();
  }
  return kept;
}

}  // namespace

Status MeasureValueTables(const Version& version, const TableOpener& open, ValueGcRange& range) {
  constexpr std::uint64_t kInsideShare = 8;
  for (const FileRef& file : ValueTablesAcrossBounds(version, range)) {
    ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, open(file));
    const std::string_view begin = range.from != nullptr ? *range.from : std::string_view();
    const std::string end = std::string(range.to != nullptr ? *range.to : file->largest) + '\0';
    if (table->BytesBetween(begin, end) * kInsideShare >= table->properties().data_bytes)
      range.largely_inside.insert(file->number);
  }
  return OkStatus();
}

Result<JobResult> RunValueGc(OutputContext output, std::span<const ValueTable> inputs,
                             const TableOpener& open, const ReferenceTest& is_referenced,
                             std::uint64_t job_id, const Logger& logger) {
  JobResult result;
  TableJob job{.origin = TableOrigin::kValueGc, .id = job_id, .output_level = 0, .inputs = {}};
  Status damage;
  std::vector<std::unique_ptr<ValueScan>> scans;
  for (const ValueTable& table : inputs) {
    job.inputs.push_back(table.file->number);
    result.entries_in += table.total.values;
    if (table.live().values == 0) continue;
    result.bytes_read += table.file->size;
    ASSIGN_OR_RETURN(std::shared_ptr<Table> opened, open(table.file));
    scans.push_back(std::make_unique<ValueScan>(std::move(opened)));
    ASSIGN_OR_RETURN(const bool has_values, scans.back()->Next(damage));
    if (!has_values) scans.pop_back();
  }
  output.separation.table_size = UINT64_MAX;  // one interval of origins needs one table
  ValueWriter writer(output, std::move(job));
  ASSIGN_OR_RETURN(const ValueCount kept, CopyReferenced(std::move(scans), is_referenced, writer,
                                                         output.progress, damage));
  if (const ValueCount live = ValueTotals::Of(inputs).live; kept != live) {
    RETURN_IF_ERROR(damage);
    return Error(Code::kCorruption, "collection " + std::to_string(job_id) +
                                        ": found references to " + kept.ToString() +
                                        " where the manifest counts " + live.ToString() +
                                        "; nothing was changed, verify the tables");
  }
  if (!damage.ok()) {
    logger.Warning("a garbage collection discards damaged values that no key refers to: " +
                   damage.ToString());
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
