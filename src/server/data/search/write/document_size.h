// Estimates the space that one document takes in an index, so that eviction can count it.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "search/index_keys.h"
#include "types/records.h"

namespace beachdb::search {

// Estimates the bytes of all records of a client's key, and returns 0 if it is not indexed. A key
// of a record counts only with the part that differs between documents, because tables store the
// shared prefixes once. It reads two records, and one more for each field with vectors.
Result<std::uint64_t> EstimateIndexedSize(types::Records& records, const IndexKeys& keys,
                                          std::string_view key);

// Returns what the put of a record adds to such an estimate, or 0 if it belongs to no index.
std::uint64_t IndexedSizeOfPut(std::string_view engine_key, std::string_view value);

// Returns whether a write at this engine key shows that the sizes of unchanged documents may have
// changed. That is so if an index is defined or dropped, or its backfill ends.
bool ResizesDocuments(std::string_view engine_key, bool is_put);

}  // namespace beachdb::search
