// The arguments of FT.HYBRID after its index. docs/reference/search-aggregation.md describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/aggregate/fusion.h"
#include "search/aggregate/plan.h"
#include "search/query/options.h"
#include "search/query/query.h"

namespace beachdb::search {

// Lifetime: a request points into the arguments of its command.
// Errors: kInvalidArgument for an argument that is malformed or not supported.
struct HybridRequest {
  static constexpr std::uint64_t kWindowMax = 1'000'000;

  static Result<HybridRequest> Parse(Words rest);

  struct VectorQuery {
    Query query;  // It yields one distance.
    Metric metric = Metric::kL2;
  };
  // Checks the request against the schema and the parsed `text`, and returns the query of VSIM.
  // Returns kBusy if that query needs a field that is not built yet.
  Result<VectorQuery> Resolve(const Schema& schema, const Query& text_query) const;

  std::string_view text;
  QueryOptions options;
  std::string_view vector_field;
  std::string_view vector_parameter;
  std::string_view vector_filter = "*";
  std::uint64_t neighbours = 10;
  std::optional<std::uint64_t> effort;  // EF_RUNTIME
  std::optional<double> radius;         // If it is set, `neighbours` is unused.
  Fusion::Options fusion;
  std::vector<std::string> score_names;  // They correspond to Fusion::Options::yields.
  aggregate::PlanParser steps;
};

}  // namespace beachdb::search
