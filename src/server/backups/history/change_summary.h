// Counts what was created, changed and deleted in an interval, by prefix and time. Expiry and the
// work of the server itself are no changes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "history/effect.h"
#include "history/query.h"

namespace beachdb::history {

// Further prefixes count under the query's own pattern.
inline constexpr std::size_t kPrefixesMax = 1000;
inline constexpr std::uint64_t kDefaultIntervalMs = std::uint64_t{15} * 60'000;

struct ChangeQuery {
  KeyFilter filter = {};
  // Without `from`, the interval is the last kDefaultIntervalMs before `to`, or else before the
  // archive's last write, as far as they can be restored.
  std::optional<archive::Moment> from = {};
  std::optional<archive::Moment> to = {};
  std::optional<Effect> only = {};
  // With 0, a row covers a second if all changes lie within two minutes, and otherwise a minute.
  std::uint64_t step_ms = 0;
  // The earliest rows and changes are kept.
  std::size_t rows_max = 1000;
  std::size_t changes_max = 0;
};

// The changes of the keys with one prefix. A key counts once for each batch that writes it.
struct ChangeRow {
  std::uint64_t count(Effect effect) const { return counts[static_cast<std::size_t>(effect)]; }
  std::uint64_t total() const { return counts[0] + counts[1] + counts[2]; }

  int database = 0;
  std::string pattern;  // matches at least the counted keys
  std::uint64_t first_ms = UINT64_MAX;
  std::uint64_t last_ms = 0;
  std::array<std::uint64_t, 3> counts = {};  // for kCreated, kChanged and kDeleted
};

struct KeyChange {
  std::uint64_t time_ms = 0;
  archive::ArchivePosition position;
  int database = 0;
  std::string key;
  Effect effect = Effect::kChanged;
};

struct ChangeSummary {
  Coverage coverage;
  ChangeRow total;                  // only its times and counts are set
  std::vector<ChangeRow> prefixes;  // over the whole interval, with the most deletions first
  std::uint64_t step_ms = 0;
  std::vector<ChangeRow> rows;  // by step, and then by prefix
  std::vector<KeyChange> changes;
  // If rows or changes were omitted, a query from this time on finds them.
  std::optional<std::uint64_t> rows_continue_ms;
  std::optional<std::uint64_t> changes_continue_ms;
  // The narrowest interval that has all counted changes, if there are any. Its ends are positions,
  // which list the shards that can hold a matching key.
  std::optional<Interval> bounds;
  // If the query has no end and its first change is a flush, the bounds enclose only that flush.
  // The application has made the later changes, and a recovery must not undo them.
  bool bounds_only_flush = false;
};

// The scratch directory and the errors are those of VisitDifferences.
Result<ChangeSummary> SummarizeChanges(const Source& source, const ChangeQuery& query,
                                       const std::string& scratch_directory);

}  // namespace beachdb::history
