// FT.AGGREGATE. docs/reference/search-aggregation.md describes its steps.
#pragma once

#include "commands/query/query_task.h"
#include "service/call.h"

namespace beachdb::service {

Status RunAggregate(Call& call, const QueryRequest& request);

}  // namespace beachdb::service
