// FT.SEARCH, FT.EXPLAIN and FT.EXPLAINCLI. See docs/reference/search-queries.md.
#pragma once

#include <cstdint>

#include "commands/query/query_task.h"
#include "service/call.h"

namespace beachdb::service {

Status RunSearch(Call& call, const QueryRequest& request);

enum class ExplainAs : std::uint8_t { kText, kLines };
Status RunExplain(Call& call, ExplainAs format);

}  // namespace beachdb::service
