#include "types/transfer/chunk.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"
#include "types/bloom/bloom_layout.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::types {
namespace {

Error MalformedChunk() { return {Code::kInvalidArgument, "a chunk of a collection is malformed"}; }

bool IsStreamRow(Row row) {
  const auto is_id = [&](std::size_t i) { return ParseRowId(row[i]).has_value(); };
  const auto is_count = [&](std::size_t i) { return ParseRowCount(row[i]).has_value(); };
  const auto may_be_count = [&](std::size_t i) { return row[i].empty() || is_count(i); };
  if (row[0] == "entry") return row.size() >= 4 && row.size() % 2 == 0 && is_id(1);
  if (row[0] == "counters") return row.size() == 4 && is_id(1) && is_id(2) && is_count(3);
  if (row[0] == "group") return row.size() == 4 && is_id(2) && may_be_count(3);
  if (row[0] == "consumer") return row.size() == 5 && is_count(3) && may_be_count(4);
  if (row[0] == "released") return row.size() == 4 && is_id(2) && is_count(3);
  if (row[0] == "message") return row.size() == 4 && is_id(3);
  if (row[0] == "producers")
    return row.size() == 5 && is_count(1) && is_count(2) && is_count(3) && is_count(4);
  return row[0] == "pending" && row.size() == 6 && is_id(2) && is_count(4) && is_count(5);
}

// Returns what a row of the type must look like, or null if `row` is well formed.
const char* FaultOfRow(Type type, Row row) {
  switch (type) {
    case Type::kHash:
      if (row.size() == 2 || (row.size() == 3 && ParseRowCount(row[2]).value_or(0) > 0))
        return nullptr;
      return "a field, a value and an optional expiry time";
    case Type::kList:
    case Type::kSet:
      return row.size() == 1 ? nullptr : "one string";
    case Type::kSortedSet:
      return row.size() == 2 && ParseRowScore(row[1]) ? nullptr : "a member and a numeric score";
    case Type::kJson:
      return row.size() == 1 ? nullptr : "one string with the text of the document";
    case Type::kBloom:
      if (row[0] == "layout" && row.size() == 2) return nullptr;
      if (row[0] == "bits" && row.size() == 3 && ParseRowCount(row[1])) return nullptr;
      return "a valid layout or bits row";
    case Type::kString:  // Decode refuses it, because a string is exported as its bytes.
    case Type::kStream:
      break;
  }
  return IsStreamRow(row) ? nullptr
                          : "a valid entry, counters, group, consumer, pending, released, "
                            "producers or message row";
}

}  // namespace

void AppendRow(std::string& rows, Row row) {
  PutVarint64(rows, row.size());
  for (const std::string_view text : row) PutLengthPrefixed(rows, text);
}

std::optional<Type> TypeNamed(std::string_view name) {
  for (const Type type : {Type::kHash, Type::kList, Type::kSet, Type::kSortedSet, Type::kStream,
                          Type::kJson, Type::kBloom}) {
    if (NameOf(type) == name) return type;
  }
  return std::nullopt;
}

std::string Chunk::Encode() const {
  std::string bytes(1, static_cast<char>(type));
  PutVarint64(bytes, part);
  bytes += static_cast<char>(more);
  return bytes.append(rows);
}

Result<Chunk> Chunk::Decode(std::string_view bytes) {
  const Type chunk_type{static_cast<std::uint8_t>(bytes.empty() ? 0 : bytes.front())};
  if (chunk_type < Type::kHash || chunk_type > Type::kBloom || chunk_type == Type::kString)
    return Error(Code::kInvalidArgument, "a collection has an unknown type; upgrade BeachDB");
  Chunk chunk{chunk_type};
  bytes.remove_prefix(1);
  if (!GetVarint64(bytes, chunk.part) || bytes.empty() || (bytes[0] != 0 && bytes[0] != 1))
    return MalformedChunk();
  chunk.more = bytes[0] == 1;
  chunk.rows = bytes.substr(1);
  RETURN_IF_ERROR(chunk.CheckRows());
  return chunk;
}

Status Chunk::CheckRows() const {
  if (rows.empty() && type != Type::kStream) {
    return Error(Code::kInvalidArgument,
                 fmt::format("a {} needs at least one element", NameOf(type)));
  }
  bool starts_value = part == 0;
  return VisitRows([&](Row row) -> Result<bool> {
    const bool is_first = std::exchange(starts_value, false);
    if (type == Type::kJson && (!is_first || more))
      return Error(Code::kInvalidArgument, "a JSON document has only one element, in one part");
    if (type == Type::kBloom && is_first != (row[0] == "layout"))
      return Error(Code::kInvalidArgument, "a Bloom filter has one layout, as its first row");
    if (type == Type::kBloom && is_first && row.size() == 2) {
      const Result<BloomLayout> layout = BloomLayout::Decode(row[1]);
      if (!layout.ok()) return layout.error().WithContext("a Bloom filter is malformed: ");
    }
    const char* const expected = FaultOfRow(type, row);
    if (expected == nullptr) return true;
    return Error(Code::kInvalidArgument,
                 fmt::format("expected {} in the element of a {} that starts with '{}'", expected,
                             NameOf(type), EscapeBytes(row[0])));
  });
}

std::string_view Chunk::DocumentText() const {
  std::string_view in = rows;
  std::uint64_t strings = 0;
  std::string_view text;
  const bool has_text =
      type == Type::kJson && GetVarint64(in, strings) && GetLengthPrefixed(in, text);
  return has_text ? text : std::string_view();
}

Status Chunk::VisitRows(const RowVisitor& visit) const {
  // This is far above the number of arguments of a command, and bounds the memory of `row`.
  constexpr std::uint64_t kStringsMax = 1u << 21;
  std::vector<std::string_view> row;
  for (std::string_view in = rows; !in.empty();) {
    std::uint64_t strings = 0;
    if (!GetVarint64(in, strings) || strings == 0 || strings > in.size() || strings > kStringsMax)
      return MalformedChunk();
    row.resize(strings);
    for (std::string_view& text : row) {
      if (!GetLengthPrefixed(in, text)) return MalformedChunk();
    }
    ASSIGN_OR_RETURN(const bool wants_more, visit(row));
    if (!wants_more) break;
  }
  return OkStatus();
}

}  // namespace beachdb::types
