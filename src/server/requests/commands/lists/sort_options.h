// Parses the arguments of SORT and SORT_RO.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::service {

struct SortOptions {
  bool descending = false;
  bool alpha = false;
  // True if a BY pattern has no '*'. The elements then keep the order of their collection.
  bool keeps_order = false;
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  std::int64_t offset = 0;
  std::int64_t count = -1;  // A negative count means all elements.
  std::optional<std::string_view> store;
};

// Accepts STORE only if `command` is "sort". The result points into `args`.
Result<SortOptions> ParseSortOptions(std::string_view command, protocol::Arguments args);

}  // namespace beachdb::service
