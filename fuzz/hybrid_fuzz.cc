// Fuzzes the arguments of FT.HYBRID, each of which is one line of the input. An accepted request
// runs on a small index, and must have the same ranking if it pauses at every step.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/try.h"
#include "search/aggregate/hybrid_request.h"
#include "search/query/query_test_util.h"

namespace beachdb::search {
namespace {

class CountedSlice final : public TimeSlice {
 public:
  CountedSlice(Store& store, std::uint64_t steps_max) : store_(store), steps_max_(steps_max) {}

  Store& store() override { return store_; }
  bool IsOver() override { return ++steps_ > steps_max_; }
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Retain(std::size_t /*bytes*/) override { return OkStatus(); }

 private:
  Store& store_;
  const std::uint64_t steps_max_;
  std::uint64_t steps_ = 0;
};

using ScoredIds = std::vector<std::pair<double, DocumentId>>;

Result<ScoredIds> Fuse(MemoryIndex& store, Words arguments, std::uint64_t steps_per_slice) {
  QueryContext context(FindIndex(store.memory, 0, "i").value().value(),
                       QueryContext::Purpose::kRun);
  const Schema& schema = context.schema();
  ASSIGN_OR_RETURN(HybridRequest request, HybridRequest::Parse(arguments));
  ASSIGN_OR_RETURN(const Query text, Query::Parse(request.text, schema, request.options));
  ASSIGN_OR_RETURN(const auto vector, request.Resolve(schema, text));
  RETURN_IF_ERROR(
      std::move(request.steps)
          .Finish({.schema = schema, .distances = request.score_names, .is_hybrid = true}));
  Fusion fusion(context, text, vector.query, vector.metric, request.fusion);
  ScoredIds ranking;
  for (Matches::Step step = Matches::Step::kYield; step != Matches::Step::kEnd;) {
    CountedSlice slice(store, steps_per_slice);
    context.Enter(slice);
    ASSIGN_OR_RETURN(step, fusion.Next());
    context.Leave();
    if (step == Matches::Step::kMatch)
      ranking.emplace_back(-fusion.match().score, fusion.match().id);
  }
  return ranking;
}

}  // namespace
}  // namespace beachdb::search

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  beachdb::search::MemoryIndex index;
  index.Add("a", {{"f", "sea shells"}, {"t", "x,y"}, {"n", "1"}, {"v", "aa"}});
  index.Add("b", {{"f", "a shell by the blue sea"}, {"t", "x"}, {"v", "az"}});
  index.Add("c", {{"f", "sea"}});
  std::vector<std::string_view> arguments;
  for (std::string_view rest(reinterpret_cast<const char*>(data), size); !rest.empty();) {
    arguments.push_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(rest.size(), arguments.back().size() + 1));
  }
  const auto whole = beachdb::search::Fuse(index, arguments, UINT64_MAX);
  if (!whole.ok()) {
    CHECK(whole.error().code() == beachdb::Code::kInvalidArgument);
    return 0;
  }
  CHECK(whole->size() <= 3 && std::ranges::is_sorted(*whole));
  CHECK(beachdb::search::Fuse(index, arguments, 1).value() == *whole);
  return 0;
}
