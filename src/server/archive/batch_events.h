// Finds the events of the archive in a batch, by its range deletes. service/keyspace.h describes
// the keys that a server stores.
#pragma once

#include <string_view>
#include <vector>

#include "archive/names.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// Returns the flushes and the range delete of the clients' keys that an encoded batch holds, each
// kind once. Their times and positions are 0. Returns kCorruption if the batch is malformed.
Result<std::vector<LogEvent>> EventsOfBatch(std::string_view batch);

}  // namespace beachdb::archive
