// The contents of a collection in a form that does not depend on its layout, its body ID or its
// database. Exports hold collections in this form. See docs/internals/formats/export.md.
//
// The contents are a sequence of rows, and each row is a list of strings:
//
//   hash         field value [expires-at-ms]
//   list, set    element
//   sorted set   member score
//   stream       "entry" id (field value)+
//                "counters" last-id max-deleted-id entries-added
//                "group" name last-delivered-id entries-read
//                "consumer" group name seen-at-ms active-at-ms
//                "pending" group id consumer delivered-at-ms deliveries
//                "released" group id deliveries
//                "producers" duration-seconds messages-max messages-added duplicates
//                "message" producer name id
//   JSON         text                         (exactly one row)
//   Bloom filter "layout" bytes               (the first row)
//                "bits" chunk-index bytes
//
// Numbers are decimal. entries-read and active-at-ms are empty if they are unknown. A chunk holds
// consecutive rows, so that a collection of any size can be moved with bounded memory:
//
//   chunk = type byte, varint part, more byte, row*
//   row   = varint number of strings, (varint size, bytes)*
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/hash/hash_expiry.h"
#include "types/metadata.h"

namespace beachdb::types {

using Row = std::span<const std::string_view>;
// Receives a row, which is valid during the call. Returns whether to continue.
using RowVisitor = std::function<Result<bool>(Row)>;

struct Chunk {
  Type type = Type::kHash;
  std::uint64_t part = 0;  // The chunks of a collection are numbered from 0.
  bool more = false;       // true in all chunks but the last
  std::string_view rows = {};

  std::string Encode() const;
  // Returns kInvalidArgument unless each row is well formed for the type. The result points into
  // `bytes`.
  static Result<Chunk> Decode(std::string_view bytes);
  // Returns kInvalidArgument unless each row is well formed. REQUIRES: the type is not kString.
  Status CheckRows() const;
  Status VisitRows(const RowVisitor& visit) const;
  // Returns the text of a JSON document, and an empty string for the other types.
  std::string_view DocumentText() const;
};

// Appends the encoding of a row to `rows`.
void AppendRow(std::string& rows, Row row);
// Returns the type that NameOf calls `name`, or nullopt if there is none.
std::optional<Type> TypeNamed(std::string_view name);

// Returns kInvalidArgument with the cause if AddChunk would refuse this text of a JSON document.
// Chunk::Decode does not parse the text, because a chunk is decoded several times on its way.
Status CheckDocumentText(std::string_view text);

// Visits the rows of a collection. The order of the rows of a hash or set depends on its layout.
// The rows include the expired fields of a hash that are still stored.
Status VisitContents(const Collection& collection, const RowVisitor& visit);
// Divides the contents into at least one chunk, and passes each to `write`.
Status WriteChunks(const Collection& collection, const std::function<Status(const Chunk&)>& write);
// Adds the rows of a decoded chunk to the collection, and saves it. Returns kInvalidArgument if the
// rows contradict the collection, and the caller must then discard the writes.
// The TTLs of a hash's fields are held until the last chunk, and after it if `hold` says so.
// REQUIRES: the collection has the chunk's type.
Status AddChunk(Collection collection, const Chunk& chunk, TtlHold hold = TtlHold::kRelease);

}  // namespace beachdb::types
