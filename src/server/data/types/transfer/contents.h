// The value of a key of any type as a sequence of rows, and a digest that does not depend on its
// layout. A collection has the rows of chunk.h. A string has at least one row, and each of its rows
// is one piece of it. See docs/internals/formats/collections.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/records.h"
#include "types/transfer/chunk.h"

namespace beachdb::types {

// The size of each piece of a string but the last.
inline constexpr std::size_t kStringPieceBytes = 64u << 10;

// The keys of the metadata records that BEACH.STAGE builds start with this prefix.
inline constexpr std::string_view kStagePrefix =
    "\xff\xff"
    "beach.stage:";

// Contents without rows stand for an absent key. That is the default.
struct Contents {
  Type type = Type::kString;
  std::uint64_t expires_at_ms = 0;
  std::function<Status(const RowVisitor&)> visit = [](const RowVisitor&) { return OkStatus(); };
  bool is_chunked_string = false;
};

// Returns the contents of a key. The records and the views of `stored` must outlive the result.
Result<Contents> ContentsOf(Records& records, const Record& stored);
// Works like WriteChunks in chunk.h. REQUIRES: the contents are those of a collection.
Status WriteChunks(const Contents& contents, const std::function<Status(const Chunk&)>& write);
// Returns the contents without the fields that have expired at `now_ms`, or an absent key.
Contents UnexpiredAt(const Contents& contents, std::uint64_t now_ms);
// Returns the expiry time of a hash's field, and 0 for a row that has none.
std::uint64_t ExpiryOfRow(Type type, Row row);

struct Digest {
  static constexpr std::string_view kAbsent = "none";

  bool is_absent() const { return text == kAbsent; }

  std::string text{kAbsent};
  std::uint64_t last_expiry_ms = 0;  // the latest expiry time of the key and its fields, or 0
};

// Returns a digest of the type, the expiry time and the rows. It ignores when the consumers of a
// stream were last seen, because every idle poll changes that. It also ignores the count of
// duplicates and the producers' messages, which expire by themselves. A new message still changes
// the digest, because it is counted.
Result<Digest> DigestOf(const Contents& contents);

}  // namespace beachdb::types
