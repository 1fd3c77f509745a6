#include "compaction/value_gc_picker.h"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace beachdb {
namespace {

// No table is rewritten until at least this many value bytes are dead.
constexpr std::uint64_t kDeadValueBytesMin = 256u << 10;
// A table is tiny if its live values fill less than 1/kTinyShare of table_size.
constexpr std::uint64_t kTinyShare = 16;
constexpr std::size_t kTinyRowMin = 8;
// A garbage collection holds a read buffer and a value for each input, so their number is limited.
constexpr std::size_t kValueGcInputsMax = 32;
// The debt of garbage collections slows writes down to about the rate of value GC, but it must
// never stop them. It is therefore capped well below WriteLimits::debt_stop.
constexpr std::uint64_t kValueGcDebtMax = std::uint64_t{4} << 30;

CompactionPlan ValueGcOf(const char* reason, double score) {
  CompactionPlan plan;
  plan.input_level = plan.output_level = kNoLevel;
  plan.work = PlanWork::kValueGc;
  plan.reason = reason;
  plan.score = score;
  return plan;
}

bool IsWantedBy(const ValueGcRange& range, const ValueTable& table) {
  if (table.last_origin < range.first_origin || table.first_origin > range.last_origin)
    return false;
  if (range.from != nullptr && table.file->largest < *range.from) return false;
  if (range.to != nullptr && table.file->smallest > *range.to) return false;
  return table.dead.values > 0 || table.compression != range.compression;
}

// Returns true if rewriting the table might cost far more than the range is worth.
bool MayCostTooMuch(const ValueGcRange& range, const ValueTable& table) {
  const bool crosses = (range.from != nullptr && table.file->smallest < *range.from) ||
                       (range.to != nullptr && table.file->largest > *range.to);
  return crosses && table.dead.bytes < table.live().bytes;
}

double ShareOf(Tolerance tolerance) {
  if (tolerance == Tolerance::kThird) return 1.0 / 3;
  return tolerance == Tolerance::kTwoSevenths ? 2.0 / 7 : 1.0 / 16;
}

class ValueGcChoice {
 public:
  using Plan = std::optional<CompactionPlan>;

  ValueGcChoice(const Version& version, const std::set<std::uint64_t>& busy,
                const ValueGcRules& rules)
      : tables_(version.values), busy_(busy), rules_(rules) {}

  Plan OfDeadTables() const {
    CompactionPlan plan = ValueGcOf("no live values", kNoLiveValuesScore);
    plan.frees_values = true;
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (IsFree(i) && tables_[i].live().values == 0) plan.inputs.push_back(tables_[i].file);
    }
    return plan.inputs.empty() ? Plan() : plan;
  }

  Plan OfDeadValues() const {
    const ValueTotals totals = ValueTotals::Of(tables_);
    const double share =
        DeadShare(totals.dead, totals.dead.bytes + totals.live.bytes, totals.file_bytes);
    const double tolerated = ShareOf(rules_.tolerance);
    if (share <= tolerated ||
        totals.dead.bytes < std::min(kDeadValueBytesMin, rules_.table_size / 2)) {
      return std::nullopt;
    }
    std::optional<std::size_t> best;
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (IsFree(i) && DeadShareOf(i) > tolerated && (!best || IsBetter(i, *best))) best = i;
    }
    if (!best) return std::nullopt;
    Row row{*best, *best + 1, tables_[*best].live().bytes};
    if (rules_.tolerance != Tolerance::kLacksSpace) {
      const double least = NeighbourShareMin(DeadShareOf(*best));
      const auto is_cheap = [&](std::size_t i) { return IsTiny(i) || DeadShareOf(i) >= least; };
      while (row.end < tables_.size() && is_cheap(row.end) && Extend(row, row.end)) ++row.end;
      while (row.begin > 0 && is_cheap(row.begin - 1) && Extend(row, row.begin - 1)) --row.begin;
    }
    CompactionPlan plan = PlanOf(row, "dead values", 3 * share);
    plan.frees_values = true;
    return plan;
  }

  Plan OfTinyTables() const {
    if (rules_.tolerance == Tolerance::kLacksSpace) return std::nullopt;
    for (std::size_t begin = 0; begin < tables_.size();) {
      Row row{begin, begin, 0};
      while (row.end < tables_.size() && IsTiny(row.end) && Extend(row, row.end)) ++row.end;
      if (row.end - row.begin >= kTinyRowMin) return PlanOf(row, "tiny value tables", 1);
      begin = std::max(row.end, begin + 1);
    }
    return std::nullopt;
  }

 private:
  // The neighbouring tables [begin, end).
  struct Row {
    std::size_t begin = 0;
    std::size_t end = 0;
    std::uint64_t live_bytes = 0;
  };

  bool IsFree(std::size_t i) const { return !busy_.contains(tables_[i].file->number); }
  bool IsTiny(std::size_t i) const {
    return tables_[i].live().bytes < rules_.table_size / kTinyShare;
  }
  double DeadShare(const ValueCount& dead, std::uint64_t value_bytes,
                   std::uint64_t file_bytes) const {
    const bool is_strict =
        rules_.tolerance == Tolerance::kSixteenth || rules_.tolerance == Tolerance::kLacksSpace;
    const std::uint64_t whole = is_strict ? std::min(value_bytes, file_bytes) : value_bytes;
    return static_cast<double>(dead.bytes) /
           static_cast<double>(std::max<std::uint64_t>({whole, dead.bytes, 1}));
  }
  double DeadShareOf(std::size_t i) const {
    return DeadShare(tables_[i].dead, tables_[i].total.bytes, tables_[i].file->size);
  }
  // Returns the smallest dead share that a neighbour needs to join a table with the dead share
  // `best`. While writes continue, it pays to wait until more of the neighbour's values have died.
  // Without writes, a similar neighbour would probably be collected next, and one job needs fewer
  // syncs than two.
  double NeighbourShareMin(double best) const {
    return rules_.tolerance == Tolerance::kThird ? 0.5 : std::min(0.5, 0.9 * best);
  }
  bool IsBetter(std::size_t i, std::size_t than) const {
    if (rules_.tolerance != Tolerance::kLacksSpace) return DeadShareOf(i) > DeadShareOf(than);
    return tables_[i].live().bytes < tables_[than].live().bytes;
  }

  // Returns true and counts the live bytes of table i if that neighbour of `row` may join it.
  bool Extend(Row& row, std::size_t i) const {
    const std::size_t last = i == row.end ? i : row.end - 1;
    const std::uint64_t bytes = row.live_bytes + tables_[i].live().bytes;
    if (!IsFree(i) || tables_[last].last_origin > rules_.settled_origin ||
        bytes > rules_.table_size || row.end - row.begin == kValueGcInputsMax) {
      return false;
    }
    row.live_bytes = bytes;
    return true;
  }

  CompactionPlan PlanOf(const Row& row, const char* reason, double score) const {
    CompactionPlan plan = ValueGcOf(reason, score);
    for (std::size_t i = row.begin; i < row.end; ++i) plan.inputs.push_back(tables_[i].file);
    return plan;
  }

  const std::vector<ValueTable>& tables_;
  const std::set<std::uint64_t>& busy_;
  const ValueGcRules& rules_;
};

}  // namespace

std::optional<CompactionPlan> PickValueGc(const Version& version,
                                          const std::set<std::uint64_t>& busy,
                                          const ValueGcRules& rules) {
  const ValueGcChoice choice(version, busy, rules);
  if (auto plan = choice.OfDeadTables()) return plan;
  if (auto plan = choice.OfDeadValues()) return plan;
  return choice.OfTinyTables();
}

std::vector<FileRef> ValueTablesAcrossBounds(const Version& version, const ValueGcRange& range) {
  std::vector<FileRef> files;
  for (const ValueTable& table : version.values) {
    if (IsWantedBy(range, table) && MayCostTooMuch(range, table)) files.push_back(table.file);
  }
  return files;
}

RangeStep PickValueGcInRange(const Version& version, const std::set<std::uint64_t>& busy,
                             const ValueGcRange& range) {
  for (const ValueTable& table : version.values) {
    const FileMetadata& file = *table.file;
    if (!IsWantedBy(range, table)) continue;
    if (MayCostTooMuch(range, table) && !range.largely_inside.contains(file.number)) continue;
    CompactionPlan plan = ValueGcOf("manual", 0);
    plan.inputs = {table.file};
    plan.value_compression = range.compression;
    return {.plan = std::move(plan), .busy = busy.contains(file.number)};
  }
  return {};
}

// A third of the bytes is dead when there are half as many dead bytes as live ones. The estimate
// assumes that value GC writes one live byte for each dead byte that it removes.
std::uint64_t ValueGcDebt(const Version& version) {
  const ValueTotals totals = ValueTotals::Of(version.values);
  const std::uint64_t excess =
      totals.dead.bytes - std::min(totals.dead.bytes, totals.live.bytes / 2);
  return std::min({excess, totals.live.bytes, kValueGcDebtMax});
}

}  // namespace beachdb
