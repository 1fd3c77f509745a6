// Parses the options of FT.SEARCH, and opens its query.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "commands/query/query_task.h"
#include "search/query/document.h"
#include "search/query/ranking.h"

namespace beachdb::service {

// One value in the reply for each document.
struct ReturnedValue {
  std::string name;
  search::Selector selector = {};
  // If this position in Query::distance_names is set, the selector is unused.
  std::optional<std::size_t> distance = {};
};

// Says which matches FT.SEARCH returns, and which of their values.
struct SearchOutput {
  search::Ranking::Order order;
  std::uint64_t offset = 0;
  bool shows_sort_keys = false;
  bool shows_content = true;
  std::vector<ReturnedValue> values;
  bool shows_whole_document = true;  // after the values
};

struct OpenedSearch {
  OpenedQuery query;
  SearchOutput output;
};

// Returns nullopt under the same condition as OpenQuery.
Result<std::optional<OpenedSearch>> OpenSearch(Call& call, const QueryRequest& request);

}  // namespace beachdb::service
