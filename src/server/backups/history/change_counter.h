// Collects single changes, in any order, into the rows and lists of a ChangeSummary. Its memory is
// bounded by the limits of the query, which must outlive it. The class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "history/change_summary.h"
#include "history/family_logs.h"

namespace beachdb::history {

class ChangeCounter {
 public:
  ChangeCounter(const ChangeQuery& query, std::uint64_t timeline);

  // REQUIRES: the key matches the query, and the effect is kCreated, kChanged or kDeleted.
  void Add(const Commit& commit, std::string_view stored_key, Effect effect);
  // Returns the summary without its coverage and bounds.
  ChangeSummary Summary() const;

 private:
  using Prefix = std::pair<int, std::string>;  // the database, and what follows the query's prefix

  // The rows for one length of a step. A step is kept with all of its rows or with none.
  struct Steps {
    void Add(const Prefix& prefix, std::uint64_t time_ms, Effect effect, std::size_t rows_max);

    std::uint64_t step_ms = 0;
    std::map<std::pair<std::uint64_t, Prefix>, ChangeRow> rows = {};
    std::optional<std::uint64_t> omitted_from_ms = {};
  };

  Prefix PrefixOf(std::string_view stored_key) const;
  ChangeRow Named(const Prefix& prefix, ChangeRow row) const;
  void List(const Commit& commit, std::string_view stored_key, Effect effect);

  const ChangeQuery& query_;
  const std::uint64_t timeline_;
  const std::string common_prefix_;
  ChangeRow total_;
  std::map<Prefix, ChangeRow> prefixes_;
  Steps steps_;
  std::optional<Steps> seconds_;  // exists while the summary may still have a row for each second
  std::multimap<std::uint64_t, KeyChange> changes_;  // by time, with one more than the limit
};

}  // namespace beachdb::history
