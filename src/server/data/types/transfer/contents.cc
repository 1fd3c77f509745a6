#include "types/transfer/contents.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "types/string/string.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::types {
namespace {

Status VisitStringPieces(const String& string, const RowVisitor& visit) {
  std::string buffer;
  for (std::uint64_t begin = 0;; begin += kStringPieceBytes) {
    const std::uint64_t end = std::min<std::uint64_t>(begin + kStringPieceBytes, string.size());
    ASSIGN_OR_RETURN(const std::string_view piece, string.Read(begin, end, buffer));
    ASSIGN_OR_RETURN(const bool wants_more, visit({&piece, 1}));
    if (!wants_more || end == string.size()) return OkStatus();
  }
}

// Returns the string at index i of a row, as the digest counts it.
std::string_view DigestedString(Type type, Row row, std::size_t i) {
  if (type == Type::kStream && i == 3 && row[0] == "consumer") return "";
  if (type == Type::kStream && i == 4 && row[0] == "producers") return "";
  return type == Type::kSortedSet && i == 1 && row[i] == "-0" ? "0" : row[i];
}

}  // namespace

Result<Contents> ContentsOf(Records& records, const Record& stored) {
  if (IsString(stored)) {
    ASSIGN_OR_RETURN(const String string, String::Open(records, stored));
    return Contents{Type::kString, stored.expires_at_ms,
                    [string](const RowVisitor& visit) { return VisitStringPieces(string, visit); },
                    string.is_chunked()};
  }
  ASSIGN_OR_RETURN(const Collection collection, Collection::Open(records, stored));
  return Contents{
      collection.metadata.type, stored.expires_at_ms,
      [collection](const RowVisitor& visit) { return VisitContents(collection, visit); }};
}

std::uint64_t ExpiryOfRow(Type type, Row row) {
  return type == Type::kHash && row.size() > 2 ? ParseRowCount(row[2]).value_or(0) : 0;
}

Contents UnexpiredAt(const Contents& contents, std::uint64_t now_ms) {
  const auto has_passed = [now_ms](std::uint64_t ms) { return ms != 0 && ms <= now_ms; };
  if (has_passed(contents.expires_at_ms)) return {};
  if (contents.type != Type::kHash) return contents;
  return {Type::kHash, contents.expires_at_ms,
          [visit_all = contents.visit, has_passed](const RowVisitor& visit) {
            return visit_all([&](Row row) -> Result<bool> {
              if (has_passed(ExpiryOfRow(Type::kHash, row))) return true;
              return visit(row);
            });
          }};
}

Result<Digest> DigestOf(const Contents& contents) {
  // The order of all other rows follows from the rows themselves, or depends on the layout.
  const bool is_ordered = contents.type == Type::kList || contents.type == Type::kString;
  std::uint64_t rows = 0;
  std::uint64_t last_expiry_ms = contents.expires_at_ms;
  XXH128_hash_t sum{};
  std::string hashes;
  RETURN_IF_ERROR(contents.visit([&](Row row) {
    if (contents.type == Type::kStream && row[0] == "message") return true;
    hashes.clear();
    PutFixed64(hashes, is_ordered ? rows : 0);
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::string_view bytes = DigestedString(contents.type, row, i);
      const XXH128_hash_t of_string = XXH3_128bits(bytes.data(), bytes.size());
      PutFixed64(hashes, of_string.low64);
      PutFixed64(hashes, of_string.high64);
    }
    const XXH128_hash_t of_row = XXH3_128bits(hashes.data(), hashes.size());
    sum.low64 += of_row.low64;
    sum.high64 += of_row.high64;
    last_expiry_ms = std::max(last_expiry_ms, ExpiryOfRow(contents.type, row));
    ++rows;
    return true;
  }));
  if (rows == 0) return Digest();
  return Digest{fmt::format("{}:{}:{:016x}{:016x}", NameOf(contents.type), contents.expires_at_ms,
                            sum.high64, sum.low64),
                last_expiry_ms};
}

}  // namespace beachdb::types
