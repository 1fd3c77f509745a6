// Writes a stored collection in its RDB encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/writer.h"
#include "types/collection.h"
#include "types/hash/hash.h"
#include "types/metadata.h"
#include "types/transfer/contents.h"

namespace beachdb::rdb_keys {

rdb::ValueType ValueTypeOf(types::Type type);
// Returns the type under which WriteCollection writes a collection with this metadata.
rdb::ValueType ValueTypeOf(const types::Metadata& metadata);
// Returns the oldest version of a file that holds as much of the collection as the product can.
std::uint16_t FileVersionFor(const types::Collection& collection, rdb::Product product);
// Returns whether this is a stream whose producers or released entries the product cannot store.
bool IsSimplifiedFor(const types::Collection& collection, rdb::Product product);
// This auxiliary field precedes such a stream, and holds its key. Servers ignore it.
inline constexpr std::string_view kSimplifiedStreamField = "beachdb-simplified-stream";
// Writes what precedes the value of a collection in a file.
void StartCollection(const types::Collection& collection, std::string_view name,
                     std::optional<std::uint64_t> expires_at_ms, rdb::Writer& writer);
// Writes the value that follows StartCollection. A file has no field for the active time of a
// stream's consumer, so a reader uses the seen time for it. The fields of a hash that have expired
// on `clock` are omitted.
Status WriteCollection(const types::Collection& collection, rdb::Writer& writer,
                       const types::FieldClock& clock = {});
// Writes a whole key that is a list, a set or a sorted set. It visits the rows twice, because their
// number precedes them.
Status WriteQueue(std::string_view name, const types::Contents& queue, rdb::Writer& writer);
// Writes the payload of DUMP, in the oldest version that loses nothing, but at least that of
// Redis 5.
Status WritePayload(const types::Collection& collection, rdb::ByteSink sink,
                    const types::FieldClock& clock = {});

}  // namespace beachdb::rdb_keys
