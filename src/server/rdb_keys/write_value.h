// Writes a stored collection in its RDB encoding.
#pragma once

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/writer.h"
#include "types/collection.h"
#include "types/head.h"

namespace beachdb::rdb_keys {

rdb::ValueType ValueTypeOf(types::Type type);
// Writes the value that follows Writer::StartKey or Writer::StartPayload. The encoding has no field
// for the active time of a stream's consumer, so a reader uses the seen time for it.
Status WriteCollection(const types::Collection& collection, rdb::Writer& writer);

}  // namespace beachdb::rdb_keys
