// The part that FT.AGGREGATE and FT.HYBRID share: loading a row for each match, passing the rows
// through the steps, and writing them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "commands/query/query_task.h"
#include "search/aggregate/loader.h"
#include "search/aggregate/pipeline.h"
#include "search/aggregate/plan.h"
#include "search/query/matches.h"

namespace beachdb::service {

// A plan with everything that it needs besides its matches. It points into the command's arguments.
struct RowSteps {
  static Result<RowSteps> Prepare(search::aggregate::PlanParser steps,
                                  const search::aggregate::PlanParser::Query& query,
                                  const search::QueryOptions& options);

  search::aggregate::Plan plan;
  std::size_t plan_bytes = 0;
  std::vector<search::Selector> selectors = {};
  std::vector<std::string_view> parameters = {};
  bool counts_all_matches = false;  // If false, the query stops when a LIMIT has its rows.
};

// A page ends with the row that reaches one of these limits.
struct PageSize {
  std::uint64_t rows = UINT64_MAX;
  std::size_t bytes = SIZE_MAX;
};

// Writes each row as soon as it leaves the steps, and inserts the head of the reply last.
class RowTask : public QueryTask {
 public:
  // Makes the task finish after one page. While is_exhausted() is false, a later command may call
  // this function again, and run the task on the same ReadPoint.
  void BeginPage(const Call& call, PageSize size);
  bool is_exhausted() const { return is_exhausted_; }

 protected:
  // Describes the rows that the reply has so far.
  struct Page {
    std::size_t mark = 0;  // the position of the first row in the reply
    std::size_t rows = 0;
    std::int64_t total = 0;  // see aggregate::Pipeline::total
  };

  RowTask(Call& call, OpenedQuery opened, RowSteps steps);

  // These two functions work like those of search::Matches.
  virtual Result<search::Matches::Step> NextMatch() = 0;
  virtual const search::Match& match() const = 0;
  // These two functions write the parts of a row that surround the map of its properties.
  virtual void BeginRow(protocol::Reply& /*reply*/) {}
  virtual void EndRow(protocol::Reply& /*reply*/) {}
  // Turns the rows into one value.
  virtual void CompleteReply(Call& call, const Page& page) = 0;

 private:
  Result<bool> Continue(Call& call) final;
  Status Begin(Call& call);
  Result<bool> FillPage();
  Result<bool> PushNextMatch();
  Status ReplyRow(const search::aggregate::Values& row);

  RowSteps steps_;
  search::aggregate::QueryMeter meter_;
  search::aggregate::Loader loader_;
  std::optional<search::aggregate::Pipeline> pipeline_;
  std::set<std::string_view> column_names_;  // They hide the fields of LOAD * with the same names.
  protocol::Reply* reply_ = nullptr;         // of the present slice
  PageSize page_size_;
  std::optional<Page> page_;
  bool is_page_full_ = false;
  bool is_first_page_ = true;
  bool is_loading_ = false;
  bool has_all_matches_ = false;
  bool is_exhausted_ = false;
};

}  // namespace beachdb::service
