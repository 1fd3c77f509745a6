#include "history/write_text.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "kv/batch_format.h"
#include "text/numbers.h"
#include "types/transfer/chunk.h"

namespace beachdb::history {
namespace {

constexpr std::size_t kShownBytesMax = 32;
constexpr std::size_t kShownElementsMax = 4;
constexpr std::uint64_t kEndOfYear9999Ms = 253'402'300'799'999;

using OwnedRows = std::multiset<std::vector<std::string>>;

std::string Excerpt(std::string_view bytes) {
  return fmt::format("\"{}\"", EscapeBytes(bytes, kShownBytesMax));
}

const char* ElementName(types::Type type) {
  switch (type) {
    case types::Type::kHash:
      return "field";
    case types::Type::kList:
      return "element";
    case types::Type::kStream:
      return "entry";
    case types::Type::kString:
    case types::Type::kJson:
    case types::Type::kBloom:
      return "byte";
    default:
      return "member";
  }
}

class ElementList {
 public:
  template <typename Strings>
  void Add(char sign, const Strings& strings) {
    if (++count_ > kShownElementsMax) return;
    std::string& text = shown_.emplace_back(1, sign);
    for (const auto& one : strings) text += ' ' + Excerpt(one);
  }
  void AddMissing(char sign, const OwnedRows& rows, const OwnedRows& others) {
    std::vector<OwnedRows::value_type> missing;
    std::ranges::set_difference(rows, others, std::back_inserter(missing));
    for (const auto& row : missing) Add(sign, row);
  }
  std::string Text() const {
    const std::size_t more = count_ - shown_.size();
    return fmt::format("{}{}", fmt::join(shown_, ", "),
                       more == 0 ? "" : fmt::format(" and {} more", Grouped(more)));
  }

 private:
  std::size_t count_ = 0;
  std::vector<std::string> shown_;
};

Result<OwnedRows> RowsOfPacked(const types::Collection& collection) {
  OwnedRows rows;
  if (!collection.is_stored()) return rows;
  RETURN_IF_ERROR(types::VisitContents(collection, [&](types::Row row) -> Result<bool> {
    rows.emplace(row.begin(), row.end());
    return true;
  }));
  return rows;
}

// The key of a field, or of a member of a sorted set, ends with its hash and its name.
std::string MembersInBatch(const types::Collection& collection, std::string_view batch) {
  constexpr std::size_t kNameOffset = types::kPartPrefixSize + sizeof(std::uint64_t);
  const bool is_hash = collection.metadata.type == types::Type::kHash;
  if ((!is_hash && collection.metadata.type != types::Type::kSortedSet) ||
      collection.metadata.has(types::kLongNames)) {
    return "";
  }
  const std::string members = collection.KeyOf(types::Part::kMembers);
  ElementList list;
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (!op.key.starts_with(members) || op.key.size() < kNameOffset) continue;
    std::vector<std::string_view> strings = {op.key.substr(kNameOffset)};
    if (op.kind == Kind::kPut && is_hash) strings.push_back(op.value);
    list.Add(op.kind == Kind::kPut ? '+' : '-', strings);
  }
  return list.Text();
}

// Returns the part of a packed document that differs, widened to the nearest commas or brackets.
std::string DocumentEditText(const OwnedRows& old_rows, const OwnedRows& new_rows) {
  constexpr std::string_view kBounds = ",{}[]";
  std::string_view old_text = old_rows.empty() ? std::string_view() : old_rows.begin()->front();
  std::string_view new_text = new_rows.begin()->front();
  if (old_text == new_text) return "";
  const auto equal_front =
      static_cast<std::size_t>(std::ranges::mismatch(old_text, new_text).in1 - old_text.begin());
  const std::size_t start = old_text.substr(0, equal_front).find_last_of(kBounds) + 1;
  old_text.remove_prefix(start);
  new_text.remove_prefix(start);
  const auto equal_back = static_cast<std::size_t>(
      std::mismatch(old_text.rbegin(), old_text.rend(), new_text.rbegin(), new_text.rend()).first -
      old_text.rbegin());
  const std::size_t end = old_text.find_first_of(kBounds, old_text.size() - equal_back);
  const std::size_t unchanged = end == std::string_view::npos ? 0 : old_text.size() - end;
  old_text.remove_suffix(unchanged);
  new_text.remove_suffix(unchanged);
  std::vector<std::string> sides;
  if (!new_text.empty()) sides.push_back("+ " + EscapeBytes(new_text, 2 * kShownBytesMax));
  if (!old_text.empty()) sides.push_back("- " + EscapeBytes(old_text, 2 * kShownBytesMax));
  return fmt::format("at byte {}, {}", start, fmt::join(sides, ", "));
}

// The batch lacks the old text of a large document, so it tells only the extent of the edit.
std::string PiecesInBatch(const types::Collection& document, std::string_view batch) {
  const std::string pieces = document.KeyOf(types::Part::kPieces);
  std::uint64_t bytes = 0;
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind == Kind::kPut && op.key.starts_with(pieces)) bytes += op.value.size();
  }
  return bytes == 0 ? "" : "wrote " + Counted(bytes, "byte") + " of its text";
}

}  // namespace

std::string_view TypeText(const types::Record& record) {
  if (!record.is_metadata) return "string";
  const auto type = types::TypeOfMetadata(record.value);
  return type ? types::NameOf(*type) : "unknown";
}

Result<std::string> RecordText(const types::Record& record, std::int64_t lead_ms) {
  std::string text;
  if (record.is_metadata) {
    ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(record.value));
    text = Counted(metadata.count, ElementName(metadata.type));
  } else {
    text = Excerpt(record.value);
    if (record.value.size() > kShownBytesMax) text += " of " + Counted(record.value.size(), "byte");
  }
  if (record.expires_at_ms == 0) return text;
  const std::uint64_t time_ms = record.expires_at_ms - static_cast<std::uint64_t>(lead_ms);
  return text + ", expires " +
         (time_ms <= kEndOfYear9999Ms ? TimeText(time_ms) : "after the year 9999");
}

Result<std::string> ElementsText(types::Records& records, const types::Record* before,
                                 const types::Record& after, std::string_view batch) {
  if (!after.is_metadata) return std::string();
  ASSIGN_OR_RETURN(const types::Collection now, types::Collection::Open(records, after));
  types::Collection old(records, after.key, now.metadata.type);
  if (before != nullptr && before->is_metadata && TypeText(*before) == TypeText(after)) {
    ASSIGN_OR_RETURN(old, types::Collection::Open(records, *before));
  }
  // A collection that changes its layout writes all of its elements again.
  if ((old.is_stored() && old.metadata.id != now.metadata.id) ||
      now.metadata.type == types::Type::kStream || now.metadata.type == types::Type::kBloom) {
    return std::string();
  }
  const bool is_document = now.metadata.type == types::Type::kJson;
  if (now.has_body()) return is_document ? PiecesInBatch(now, batch) : MembersInBatch(now, batch);
  ASSIGN_OR_RETURN(const OwnedRows old_rows, RowsOfPacked(old));
  ASSIGN_OR_RETURN(const OwnedRows new_rows, RowsOfPacked(now));
  if (is_document) return DocumentEditText(old_rows, new_rows);
  ElementList list;
  list.AddMissing('+', new_rows, old_rows);
  list.AddMissing('-', old_rows, new_rows);
  return list.Text();
}

}  // namespace beachdb::history
