// Writes a stored collection in its RDB encoding.
#pragma once

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/writer.h"
#include "types/collection.h"
#include "types/hash/hash.h"
#include "types/metadata.h"

namespace beachdb::rdb_keys {

rdb::ValueType ValueTypeOf(types::Type type);
// Returns the type under which WriteCollection writes a collection with this metadata.
rdb::ValueType ValueTypeOf(const types::Metadata& metadata);
// Writes the value that follows Writer::StartKey. A file has no field for the active time of a
// stream's consumer, so a reader uses the seen time for it. The fields of a hash that have expired
// on `clock` are omitted.
Status WriteCollection(const types::Collection& collection, rdb::Writer& writer,
                       const types::FieldClock& clock = {});
// Writes the payload of DUMP, in the oldest version that loses nothing, but at least that of
// Redis 5.
Status WritePayload(const types::Collection& collection, rdb::ByteSink sink,
                    const types::FieldClock& clock = {});

}  // namespace beachdb::rdb_keys
