// Maps the indexes of a list with a body to the numbers under which its elements are stored. An
// element keeps its number for life, so no change moves an element. A run is a part of the list
// whose numbers are consecutive.
//
// Invariants:
//   1. The numbers of pushed elements are in [low, high), and they ascend from left to right. A
//      push can therefore always extend a run of pushed elements.
//   2. The numbers of inserted elements are below next_inserted, and below all pushed numbers.
//   3. A list that is one run of pushed elements, such as a queue, stores only `low`. Any other
//      list stores its runs in a count tree, with their first numbers as labels.
//
// The functions that change the list also update the count in the metadata. Store writes the
// payload.
//
// Lifetime: the collection must outlive the object, and must not move.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/count_tree/count_tree.h"
#include "types/list/elements.h"

namespace beachdb::types {

class ListRuns {
 public:
  static constexpr std::uint64_t kLowestPushed = std::uint64_t{1} << 62;
  static constexpr std::uint64_t kFirstPushed = std::uint64_t{1} << 63;

  struct Run {
    std::uint64_t number = 0;  // of the leftmost element
    std::uint64_t count = 0;

    std::uint64_t end() const { return number + count; }
    bool is_pushed() const { return number >= kLowestPushed; }
  };
  // Returns whether to continue.
  using Visitor = std::function<Result<bool>(Run)>;

  // Describes an empty list until Load is called.
  explicit ListRuns(Collection& collection) : collection_(collection) {}
  Status Load();
  // REQUIRES: the list is not empty, and Push, Insert or Erase has changed it.
  Status Store();

  bool has_tree() const { return tree_.has_value(); }
  // Visits the runs that make up `range`, clipped to it, starting at its end `from`. The visitor
  // must not use this object.
  Status Visit(ListRange range, ListEnd from, const Visitor& visit);
  Result<std::uint64_t> NumberAt(std::uint64_t index);

  // Adds `count` elements at one end, and returns their numbers. REQUIRES: count > 0.
  Result<Run> Push(ListEnd end, std::uint64_t count);
  // Adds an element at `index`, and returns its number. REQUIRES: 0 < index < the list's size.
  Result<std::uint64_t> Insert(std::uint64_t index);
  // REQUIRES: the range is neither empty nor the whole list.
  Status Erase(ListRange range);

  // Checks the tree, and the invariants above.
  Status Check();

 private:
  std::uint64_t size() const { return collection_.metadata.count; }
  Status CreateTree();
  // Moves the tree's cursor to the run that holds `index`, and returns that run.
  Result<Run> Seek(std::uint64_t index);
  Result<Run> CurrentRun() const;
  // Changes the run at the cursor from `old` to `run`.
  Status Change(Run old, Run run);
  // Deletes at least the part of `range` that lies in its first run. Returns the number of deleted
  // elements.
  Result<std::uint64_t> EraseStart(ListRange range);
  // Joins the runs that meet at `index` if their numbers are consecutive.
  Status JoinAt(std::uint64_t index);

  Collection& collection_;
  std::uint64_t low_ = kFirstPushed;
  std::uint64_t high_ = kFirstPushed;
  std::uint64_t next_inserted_ = 0;
  std::optional<CountTree> tree_;
};

}  // namespace beachdb::types
