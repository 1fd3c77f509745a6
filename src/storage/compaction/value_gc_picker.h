// Decides which value tables to collect next. Like the compaction picker, it does no I/O.
//
// It tries the following, in order:
//   1. Remove the tables in which all values are dead. This needs no reads and no disk space.
//   2. If too many of all value bytes are dead, collect the table with the largest dead share. Its
//      neighbours are included while they are half dead or tiny, up to table_size of live bytes.
//      Without writes, a neighbour is also included if it has nine tenths of that dead share.
//   3. Join a row of tiny tables, so that the number of files stays proportional to the data.
//
// The manifest counts dead bytes before compression. Without writes and on a full disk, they are
// assumed to be incompressible, because their share of the file may far exceed their share of the
// uncompressed bytes. The disk writes per dead byte are then no higher than without compression.
//
// All functions here are pure and cannot fail.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "beachdb/options.h"
#include "compaction/compaction_picker.h"
#include "manifest/version.h"

namespace beachdb {

// Says how many dead value bytes the database tolerates.
enum class Tolerance : std::uint8_t {
  kThird,        // the normal case, which keeps write amplification low
  kTwoSevenths,  // for a pause between writes; the values then take 1.4 times their live size
  kSixteenth,    // for a database that receives no writes
  // For a full disk. A sixteenth is tolerated, and the garbage collection that writes least comes
  // first.
  kLacksSpace,
};

struct ValueGcRules {
  std::uint64_t table_size = 0;
  Tolerance tolerance = Tolerance::kThird;
  // A running job may add a value table with any origin above this number. Tables above it are not
  // joined, because the joined interval of origins could include the new one.
  std::uint64_t settled_origin = UINT64_MAX;
};

// The score of a plan that only removes tables without live values.
inline constexpr double kNoLiveValuesScore = std::numeric_limits<double>::max();

// Returns a plan with PlanWork::kValueGc, or nullopt if nothing is due. The plan includes no file
// of `busy`. Its score is comparable to that of a level.
std::optional<CompactionPlan> PickValueGc(const Version& version,
                                          const std::set<std::uint64_t>& busy,
                                          const ValueGcRules& rules);

// Selects the value tables for a manual compaction.
struct ValueGcRange {
  const std::string_view* from = nullptr;  // both bounds are inclusive; nullptr means no bound
  const std::string_view* to = nullptr;
  std::uint64_t first_origin = 0;
  std::uint64_t last_origin = UINT64_MAX;
  Compression compression = Compression::kNone;
  // The numbers of the tables that reach across a bound, but have at least an eighth of their bytes
  // in the range (see MeasureValueTables).
  std::set<std::uint64_t> largely_inside = {};
};
// Returns the tables that PickValueGcInRange takes only if they are in range.largely_inside.
std::vector<FileRef> ValueTablesAcrossBounds(const Version& version, const ValueGcRange& range);
// Returns the step that collects the first selected table that has dead values or another
// compression. A table that reaches across a bound must be largely inside or half dead, so that the
// work follows the size of the range even if every table has some of its keys.
RangeStep PickValueGcInRange(const Version& version, const std::set<std::uint64_t>& busy,
                             const ValueGcRange& range);

// Returns an estimate of the bytes that garbage collections must write until only a third of the
// value bytes are dead.
std::uint64_t ValueGcDebt(const Version& version);

}  // namespace beachdb
