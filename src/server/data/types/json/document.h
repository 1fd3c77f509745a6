// A JSON document is a collection of Type::kJson, whose count is the size of its compact text (see
// json/parser.h). A small text is the payload of the metadata. A large one is cut into pieces in
// the body, which the payload lists. See docs/internals/formats/collections-json.md.
//
// Invariants of a document in pieces:
//   1. The body holds exactly the listed pieces, and their sizes add up to the count.
//   2. A piece has at most kPieceBytesMax, and at least kPieceBytesMin unless it is the only one.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "json/edit.h"
#include "types/collection.h"

namespace beachdb::types {

inline constexpr std::size_t kPieceBytesMin = 8u << 10;
inline constexpr std::size_t kPieceBytesMax = 32u << 10;

// Returns the whole text, which points into the metadata or into `buffer`. It counts the work, and
// the memory by which the buffer grows. REQUIRES: the document is stored.
Result<std::string_view> ReadDocument(const Collection& document, std::string& buffer);

// Returns the next piece of the text, or an empty one at its end. `unread` starts as the document's
// payload, and each call shortens it. The result points into the payload or into `buffer`.
Result<std::string_view> ReadNextPiece(const Collection& document, std::string_view& unread,
                                       std::string& buffer);

// Replaces the text of a new or stored document, and saves it with its TTL. The caller checks
// max-value-size. REQUIRES: `text` is compact.
Status WriteDocument(Collection& document, std::string text);

// Applies the splices to the document's present `text`, and saves it. Only the pieces that change
// are written. The metadata is written even without splices, which aborts WATCH as in Redis. `text`
// is invalid afterwards.
Status EditDocument(Collection& document, std::string_view text,
                    std::span<const json::Splice> splices);

// Returns kCorruption if the document breaks an invariant, or if its text is not compact JSON.
Status CheckDocument(const Collection& document);

}  // namespace beachdb::types
