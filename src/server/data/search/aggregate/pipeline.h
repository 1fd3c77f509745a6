// Runs the steps of a plan. The caller pushes one row for each match, and then calls Finish until
// it returns true. A row passes through the steps until one drops it, SORTBY or GROUPBY keeps it,
// or it reaches the sink. Finish then sends the kept rows on.
//
// Sorts and groups keep their rows in balanced trees. Each row costs a logarithmic time, and there
// is no final sort and no rehashing, so the pipeline can pause after any row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/random.h"
#include "beachdb/result.h"
#include "search/aggregate/meter.h"
#include "search/aggregate/plan.h"
#include "search/aggregate/value.h"

namespace beachdb::search::aggregate {

// Lifetime: the plan and the meter must outlive the pipeline. It is unusable after an error.
class Pipeline {
 public:
  using Sink = std::function<Status(const Values& row)>;

  // `parameters` has the value for each name in Plan::parameters.
  Pipeline(const Plan& plan, Values parameters, Meter& meter, std::uint64_t seed, Sink sink);
  ~Pipeline();

  // REQUIRES: the row has Plan::width values.
  Status Push(Values row);
  // Returns whether a LIMIT has all its rows, so that further matches cannot change the result.
  // LIMIT with a count of 0 asks for the total, and is never satisfied.
  bool is_satisfied() const { return is_satisfied_; }
  // Returns true when the sink has got all rows, or false if the meter or the sink asks for a
  // pause.
  Result<bool> Finish();
  // The sink may call this function, so that Finish returns after the present row.
  void Pause() { is_pausing_ = true; }

  // Returns the number of pushed rows, or of the last GROUPBY's groups, less those that a later
  // FILTER has dropped.
  std::uint64_t total() const { return total_; }

 private:
  class Buffer;
  class Sorter;
  class Grouper;
  struct Stage {
    std::unique_ptr<Buffer> buffer;  // of SORTBY and GROUPBY
    std::uint64_t rows = 0;          // that have reached a LIMIT
  };

  Status Run(Values row, std::size_t first_step);

  const Plan& plan_;
  const Values parameters_;
  Meter& meter_;
  Random random_;
  const Sink sink_;
  std::vector<Stage> stages_;  // one for each step
  std::size_t finished_stages_ = 0;
  std::uint64_t total_ = 0;
  bool is_satisfied_ = false;
  bool is_pausing_ = false;
};

}  // namespace beachdb::search::aggregate
