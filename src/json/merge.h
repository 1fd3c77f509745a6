// JSON Merge Patch (RFC 7396). New members follow the old ones, in the order of the patch.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "json/edit.h"
#include "json/meter.h"

namespace beachdb::json {

// Adds the changes that `patch` makes to `target`, which is a value of the edit's document.
Status Merge(Edit& edit, std::string_view target, std::string_view patch, Meter& meter);

// Returns the result of a patch whose target is absent: the patch without its null members.
Result<std::string> MergeIntoNothing(std::string_view patch, Meter& meter);

}  // namespace beachdb::json
