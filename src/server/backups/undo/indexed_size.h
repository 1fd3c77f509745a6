// Predicts the space that a document will take in an index, by indexing it in memory.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "search/catalog.h"
#include "types/transfer/contents.h"

namespace beachdb::undo {

// Returns what search::EstimateIndexedSize will return once the client's key has this value, which
// is 0 if the index does not take it.
Result<std::uint64_t> PredictIndexedSize(const search::Index& index, std::string_view key,
                                         const types::Contents& value);

}  // namespace beachdb::undo
