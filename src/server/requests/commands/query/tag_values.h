// FT.TAGVALS lists the distinct tags of a field. See docs/reference/search-queries.md.
#pragma once

#include "service/call.h"

namespace beachdb::service {

Status FtTagVals(Call& call);

}  // namespace beachdb::service
