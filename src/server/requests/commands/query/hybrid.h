// FT.HYBRID. docs/reference/search-aggregation.md describes its arguments.
#pragma once

#include "service/call.h"

namespace beachdb::service {

Status RunHybrid(Call& call);

}  // namespace beachdb::service
