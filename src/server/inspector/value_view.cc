// Implements the route `value`, which returns one page of a string or a collection.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/views.h"
#include "service/errors.h"
#include "types/hash/member_table.h"
#include "types/list/list.h"
#include "types/snapshot_records.h"
#include "types/sorted_set/sorted_set.h"
#include "types/stream/stream.h"
#include "types/string/string.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::inspector {
namespace {

constexpr std::size_t kStringPieceBytes = 64u << 10;
constexpr std::size_t kCellBytes = 4u << 10;
constexpr std::size_t kStreamStringsMax = 200;
// A scan of members cannot be stopped, so it proceeds in steps of this many members.
constexpr std::uint64_t kMembersPerStep = 16;

struct RowPage {
  // Adds a row, and returns whether the page has space for another one.
  bool Add(const std::vector<std::string_view>& row) {
    std::vector<std::string> cells;
    for (const std::string_view cell : row) {
      if (cell.size() > kCellBytes)
        cut.push_back(fmt::format("[{},{},{}]", rows.size(), cells.size(), cell.size()));
      cells.push_back(JsonText(CutBytes(cell, kCellBytes)));
    }
    rows.Add(JsonArray(cells));
    return !rows.full();
  }
  // Sets `next` for a collection of `size` elements, if this page began at the index `first`.
  void ContinueByIndex(std::uint64_t first, std::uint64_t size) {
    if (first + rows.size() < size) next = std::to_string(first + rows.size());
  }

  JsonPage rows;
  std::vector<std::string> cut = {};
  std::optional<std::string> next = {};
};

Status AddMembers(const types::Collection& collection, std::uint64_t cursor, std::uint64_t limit,
                  RowPage& page) {
  const types::MemberTable members(collection);
  const auto add = [&](std::string_view name, std::string_view value) -> Result<bool> {
    collection.metadata.type == types::Type::kSet ? page.Add({name}) : page.Add({name, value});
    return true;
  };
  do {
    ASSIGN_OR_RETURN(
        cursor, members.Scan(cursor, std::min(kMembersPerStep, limit - page.rows.size()), add));
  } while (cursor != 0 && !page.rows.full());
  if (cursor != 0) page.next = std::to_string(cursor);
  return OkStatus();
}

Status AddElements(const types::Collection& collection, std::uint64_t first, std::uint64_t limit,
                   RowPage& page) {
  const types::List list(collection);
  if (first >= list.size()) return OkStatus();
  RETURN_IF_ERROR(list.Visit({first, std::min(limit, list.size() - first)}, types::ListEnd::kLeft,
                             [&](std::string_view element) -> Result<bool> {
                               return page.Add({std::to_string(first + page.rows.size()), element});
                             }));
  page.ContinueByIndex(first, list.size());
  return OkStatus();
}

Status AddScores(types::Collection& collection, std::uint64_t first, std::uint64_t limit,
                 RowPage& page) {
  types::SortedSet set(collection);
  if (first >= set.size()) return OkStatus();
  RETURN_IF_ERROR(set.VisitRanks({first, std::min(first + limit, set.size())}, ScanOrder::kForward,
                                 [&](std::string_view member, double score) -> Result<bool> {
                                   return page.Add({member, fmt::format("{}", score)});
                                 }));
  page.ContinueByIndex(first, set.size());
  return OkStatus();
}

Status AddStreamEntries(const types::Collection& collection, std::string_view cursor,
                        RowPage& page) {
  const std::optional<types::StreamId> from =
      cursor.empty() ? types::kMinStreamId : types::ParseRowId(cursor);
  if (!from) return service::InvalidArgument("cursor: expected the ID of a stream entry");
  ASSIGN_OR_RETURN(const types::Stream stream, types::Stream::Open(collection));
  return stream.Visit(
      {.from = *from}, ScanOrder::kForward, [&](const types::StreamEntry& entry) -> Result<bool> {
        const std::string id = types::RowText(entry.id);
        if (page.rows.full()) {
          page.next = id;
          return false;
        }
        const auto shown = entry.fields.first(std::min(entry.fields.size(), kStreamStringsMax));
        std::vector<std::string_view> row = {id};
        row.insert(row.end(), shown.begin(), shown.end());
        page.Add(row);
        return true;
      });
}

Status AddRows(const Call& call, types::Collection& collection, std::uint64_t limit,
               RowPage& page) {
  const types::Type type = collection.metadata.type;
  if (type == types::Type::kStream) return AddStreamEntries(collection, call.Text("cursor"), page);
  ASSIGN_OR_RETURN(const std::uint64_t cursor, call.Number("cursor", 0));
  if (type == types::Type::kList) return AddElements(collection, cursor, limit, page);
  if (type == types::Type::kSortedSet) return AddScores(collection, cursor, limit, page);
  return AddMembers(collection, cursor, limit, page);
}

Status AddCollection(const Call& call, types::Collection& collection, JsonObject& json) {
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  RowPage page{JsonPage(limit)};
  RETURN_IF_ERROR(AddRows(call, collection, limit, page));
  json.Add("type", types::NameOf(collection.metadata.type))
      .Add("size", collection.metadata.count)
      .Raw("rows", page.rows.Array())
      .Raw("cut", JsonArray(page.cut))
      .Raw("next", JsonTextOrNull(page.next));
  return OkStatus();
}

Status AddString(const Call& call, const types::String& string, JsonObject& json) {
  ASSIGN_OR_RETURN(const std::uint64_t cursor, call.Number("cursor", 0));
  const std::uint64_t first = std::min(cursor, string.size());
  std::string buffer;
  // CutBytes looks at the byte after the piece.
  ASSIGN_OR_RETURN(
      const std::string_view bytes,
      string.Read(first, std::min(first + kStringPieceBytes + 1, string.size()), buffer));
  const std::string_view piece = CutBytes(bytes, kStringPieceBytes);
  const std::uint64_t end = first + piece.size();
  json.Add("type", "string")
      .Add("size", string.size())
      .Add("value", piece)
      .Raw("next", end < string.size() ? JsonQuote(std::to_string(end)) : "null");
  return OkStatus();
}

}  // namespace

Reply ValueView(const Call& call) {
  ASSIGN_OR_RETURN(const RequestedKey key, call.Key());
  types::SnapshotRecords records(call.db());
  KeyLookup lookup{key.stored};
  call.db().LookupMany({&lookup, 1}, {.snapshot = &records.snapshot()});
  RETURN_IF_ERROR(lookup.status);
  if (!lookup.value) return server::HttpError(404, "no such key");
  const std::string_view value = lookup.value->view();
  JsonObject json;
  json.Add("key", key.name).Raw("expires_at_ms", ExpiryJson(lookup.expires_at_ms));
  const types::Record stored{key.stored, value, lookup.expires_at_ms,
                             lookup.marked() && types::DecodeMetadata(value).ok()};
  if (!types::IsString(stored)) {
    ASSIGN_OR_RETURN(types::Collection collection, types::Collection::Open(records, stored));
    RETURN_IF_ERROR(AddCollection(call, collection, json));
  } else {
    ASSIGN_OR_RETURN(const types::String string, types::String::Open(records, stored));
    RETURN_IF_ERROR(AddString(call, string, json));
  }
  return JsonReply(json.Text());
}

}  // namespace beachdb::inspector
