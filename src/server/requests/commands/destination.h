// Steps for the commands that store a whole collection under a key, such as SUNIONSTORE and COPY.
#pragma once

#include <cstdint>
#include <string_view>

#include "service/call.h"
#include "types/collection.h"

namespace beachdb::service {

// Refuses the command if it cannot write a collection with `count` elements, whose names and values
// have at least `bytes` bytes in total. See CheckCost.
Status CheckCostOfStoring(Call& call, types::Type type, std::uint64_t count, std::uint64_t bytes);

// Prepares `key`, which holds `old`, for a result of `type` with `count` elements. An empty result
// deletes the key, and publishes "del". Otherwise only the old body is deleted, and the caller must
// store the result. The key then exists throughout, so it gets "overwritten" instead of "new".
Status ClearDestination(Call& call, std::string_view key, const Found& old, types::Type type,
                        std::uint64_t count);

// Stores a copy of the collection under `key`, whose former value the caller has removed.
Status CopyCollection(Call& call, types::Collection& source, std::string_view key);

}  // namespace beachdb::service
