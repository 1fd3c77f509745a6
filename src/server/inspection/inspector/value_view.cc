// Implements the route `value`, which returns one page of a string or a collection.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "file_views/json_page.h"
#include "file_views/shown_value.h"
#include "inspector/views.h"
#include "search/catalog.h"
#include "search/index_keys.h"
#include "search/row.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "types/bloom/bloom_filter.h"
#include "types/body_keys.h"
#include "types/hash/field_ttls.h"
#include "types/hash/member_table.h"
#include "types/list/list.h"
#include "types/member_records.h"
#include "types/receipt.h"
#include "types/records.h"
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

Result<std::string> DescribeReceiptRecord(const types::Record& record) {
  if (record.key == types::kLastReceiptKey) {
    ASSIGN_OR_RETURN(const std::uint64_t last, types::DecodeLastReceipt(record.value));
    return fmt::format("the counter of receipts, whose latest number is {}", last);
  }
  ASSIGN_OR_RETURN(const std::uint64_t number, types::NumberOfReceipt(record.key));
  ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(record.value));
  const std::size_t jobs = receipt.elements.size();
  return fmt::format("receipt {}, which holds {} job{} of the {} '{}' in database {}", number, jobs,
                     jobs == 1 ? "" : "s", types::NameOf(receipt.type),
                     service::ClientKey(receipt.queue), service::DatabaseOf(receipt.queue));
}

Result<std::string> DescribeTerm(std::string_view term, std::string_view value) {
  const auto kind = static_cast<search::TermKind>(term.front());
  switch (kind) {
    case search::TermKind::kMissing:
      return std::string("a missing value");
    case search::TermKind::kNumber:
      return std::string("a number");
    case search::TermKind::kPlace:
      return std::string("a place");
    case search::TermKind::kVector:
      return std::string("the vector codes");
    case search::TermKind::kStem:
    case search::TermKind::kWord:
      if (const auto posting = search::WordPosting::Decode(term, value)) {
        return fmt::format("the {} '{}'", kind == search::TermKind::kStem ? "stem" : "word or tag",
                           std::string_view(posting->word).substr(0, search::kWordBytesMax));
      }
  }
  return search::DamagedIndex("a posting");
}

// REQUIRES: the record's key is longer than the prefix of `keys`.
Result<std::string> DescribePartOfIndex(const search::IndexKeys& keys,
                                        const types::Record& record) {
  using Kind = search::IndexKeys::Kind;
  const std::string_view rest = record.key.substr(keys.prefix().size());
  switch (static_cast<Kind>(rest.front())) {
    case Kind::kBackfill:
      return std::string("the position of the backfill");
    case Kind::kCounters:
      return std::string("the counters");
    case Kind::kFailures:
      return std::string("the indexing failures");
    case Kind::kCells:
      return std::string("a part of the cells of a vector field");
    case Kind::kEntryList:
      return fmt::format("the entry list of the key '{}'", rest.substr(1));
    case Kind::kRow: {
      ASSIGN_OR_RETURN(const search::DocumentId document, keys.DocumentOf(record.key));
      ASSIGN_OR_RETURN(const search::Row row, search::Row::Decode(record.value));
      return fmt::format("the row of document {}, which is the key '{}',", document, row.key());
    }
    case Kind::kPosting: {
      ASSIGN_OR_RETURN(const search::DocumentId document, keys.DocumentOf(record.key));
      ASSIGN_OR_RETURN(const std::string_view term, keys.TermOf(record.key));
      ASSIGN_OR_RETURN(const std::string what, DescribeTerm(term, record.value));
      const int field =
          static_cast<unsigned char>(rest[1]) << 8 | static_cast<unsigned char>(rest[2]);
      return fmt::format("the posting of {} in field {} of document {}", what, field, document);
    }
    case Kind::kDue: {
      ASSIGN_OR_RETURN(const search::Due due, keys.DueOf(record.key));
      const std::string field =
          due.field == search::Due::kWholeDocument ? "" : fmt::format("field {} of ", due.field);
      return fmt::format("the expiry of {}document {} at {} ms", field, due.document, due.at_ms);
    }
  }
  return search::DamagedIndex("a key");
}

// The layout of the keys is described in search/index_keys.h.
Result<std::string> DescribeIndexRecord(const types::Record& record) {
  const std::string_view rest = record.key.substr(types::kLastIndexKey.size());
  if (rest.empty()) return std::string("the counter of search indexes, which assigns their IDs");
  if (rest.size() < 2) return search::DamagedIndex("a key");
  const int database = static_cast<unsigned char>(rest[1]);
  const std::string_view name = rest.substr(2);
  if (rest.front() == 'a')
    return fmt::format("the alias '{}' of the index '{}' in database {}", name, record.value,
                       database);
  if (rest.front() == 'd')
    return fmt::format("the definition of the index '{}' in database {}", name, database);
  if (rest.front() == 'p')
    return fmt::format("the previous definition of the index '{}' in database {}", name, database);
  if (rest.front() != 'i' || name.size() <= sizeof(std::uint64_t))
    return search::DamagedIndex("a key");
  const std::uint64_t id = types::ReadBigEndian(name);
  ASSIGN_OR_RETURN(const std::string part, DescribePartOfIndex({database, id}, record));
  return fmt::format("{} in the index with the ID {} in database {}", part, id, database);
}

std::optional<std::string> TextOrDamage(const Result<std::string>& description) {
  return description.ok() ? *description : description.error().message();
}

// Explains the raw records of job queues and of search indexes, whose bytes say little to a reader.
//
// Returns nullopt for any other record. For a damaged record, the text describes the damage.
Result<std::optional<std::string>> DescribeRawRecord(types::Records& records,
                                                     const types::Record& record) {
  if (record.key.starts_with(types::kLastReceiptKey))
    return TextOrDamage(DescribeReceiptRecord(record));
  if (!record.key.starts_with(types::kLastIndexKey)) return std::optional<std::string>();
  ASSIGN_OR_RETURN(const bool has_indexes, search::HasIndexCounter(records));
  return has_indexes ? TextOrDamage(DescribeIndexRecord(record)) : std::nullopt;
}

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

  JsonPage rows;
  std::vector<std::string> cut = {};
  std::vector<std::string> field_ttls = {};
  std::optional<std::string> next = {};
};

// The `count` indexes from `begin` on, which one page of a list or sorted set visits in `order`.
// The cursor of such a page is the index of its first row.
struct IndexSpan {
  static Result<IndexSpan> Of(const Call& call, ScanOrder direction, std::uint64_t limit,
                              std::uint64_t size) {
    const bool forward = direction == ScanOrder::kForward;
    ASSIGN_OR_RETURN(const std::uint64_t cursor, call.Number("cursor", forward ? 0 : size));
    const std::uint64_t available =
        forward ? size - std::min(cursor, size) : std::min(cursor + 1, size);
    const std::uint64_t shown = std::min(limit, available);
    return IndexSpan{forward ? size - available : available - shown, shown, available, direction};
  }
  std::uint64_t IndexOfRow(std::uint64_t row) const {
    return order == ScanOrder::kForward ? begin + row : begin + count - 1 - row;
  }
  void SetNext(RowPage& page) const {
    if (page.rows.size() < remaining) page.next = std::to_string(IndexOfRow(page.rows.size()));
  }

  std::uint64_t begin;
  std::uint64_t count;
  std::uint64_t remaining;  // the elements of this page and of all later pages
  ScanOrder order;
};

// Adds all members of a hash or set that is packed into its metadata.
Status AddPackedMembers(const types::Collection& collection, ScanOrder order,
                        const types::MemberVisitor& add) {
  std::vector<types::Member> members;
  RETURN_IF_ERROR(
      types::MemberTable(collection).VisitPairs([&](std::string_view name, std::string_view value) {
        members.push_back({std::string(name), std::string(value)});
        return true;
      }));
  if (order == ScanOrder::kReverse) std::reverse(members.begin(), members.end());
  for (const types::Member& member : members) RETURN_IF_ERROR(add(member.name, member.value));
  return OkStatus();
}

Status AddMembers(const types::Collection& collection, ScanOrder order, std::uint64_t cursor,
                  std::uint64_t limit, RowPage& page) {
  const bool is_set = collection.metadata.type == types::Type::kSet;
  const bool has_ttls = !is_set && collection.metadata.has(types::kFieldTtls);
  types::FieldTtls ttls;
  if (has_ttls) RETURN_IF_ERROR(ttls.Open(collection));
  const types::MemberVisitor add = [&](std::string_view name,
                                       std::string_view value) -> Result<bool> {
    if (has_ttls) {
      ASSIGN_OR_RETURN(const types::FieldTtl ttl, ttls.Find(collection, name));
      if (ttl.expires_at_ms != 0)
        page.field_ttls.push_back(fmt::format("[{},{}]", page.rows.size(), ttl.expires_at_ms));
    }
    is_set ? page.Add({name}) : page.Add({name, value});
    return true;
  };
  if (!collection.has_body()) return AddPackedMembers(collection, order, add);
  const auto scan = order == ScanOrder::kForward ? types::ScanMembers : types::ScanMembersBackward;
  do {
    ASSIGN_OR_RETURN(
        cursor, scan(collection, cursor, std::min(kMembersPerStep, limit - page.rows.size()), add));
  } while (cursor != 0 && !page.rows.full());
  if (cursor != 0) page.next = std::to_string(cursor);
  return OkStatus();
}

Status AddElements(const types::Collection& collection, const IndexSpan& span, RowPage& page) {
  const types::ListEnd from =
      span.order == ScanOrder::kForward ? types::ListEnd::kLeft : types::ListEnd::kRight;
  return types::List(collection)
      .Visit({span.begin, span.count}, from, [&](std::string_view element) -> Result<bool> {
        return page.Add({std::to_string(span.IndexOfRow(page.rows.size())), element});
      });
}

Status AddScores(types::Collection& collection, const IndexSpan& span, RowPage& page) {
  types::SortedSet set(collection);
  return set.VisitRanks({span.begin, span.begin + span.count}, span.order,
                        [&](std::string_view member, double score) -> Result<bool> {
                          return page.Add({member, fmt::format("{}", score)});
                        });
}

Status AddStreamEntries(const types::Collection& collection, types::StreamRange range,
                        ScanOrder order, RowPage& page) {
  ASSIGN_OR_RETURN(const types::Stream stream, types::Stream::Open(collection));
  return stream.Visit(range, order, [&](const types::StreamEntry& entry) -> Result<bool> {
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
  ASSIGN_OR_RETURN(const ScanOrder order, call.Order());
  if (type == types::Type::kStream) {
    ASSIGN_OR_RETURN(const types::StreamRange range, StreamRangeOf(call, order));
    return AddStreamEntries(collection, range, order, page);
  }
  if (type == types::Type::kHash || type == types::Type::kSet) {
    ASSIGN_OR_RETURN(const std::uint64_t cursor, call.Number("cursor", 0));
    return AddMembers(collection, order, cursor, limit, page);
  }
  ASSIGN_OR_RETURN(const IndexSpan span,
                   IndexSpan::Of(call, order, limit, collection.metadata.count));
  if (span.count == 0) return OkStatus();
  RETURN_IF_ERROR(type == types::Type::kList ? AddElements(collection, span, page)
                                             : AddScores(collection, span, page));
  span.SetNext(page);
  return OkStatus();
}

Status AddRowPage(const Call& call, types::Collection& collection, JsonObject& json) {
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  RowPage page{JsonPage(limit)};
  RETURN_IF_ERROR(AddRows(call, collection, limit, page));
  json.Raw("rows", page.rows.Array())
      .Raw("cut", JsonArray(page.cut))
      .Raw("next", JsonTextOrNull(page.next));
  if (!page.field_ttls.empty()) json.Raw("field_ttls", JsonArray(page.field_ttls));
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

Status AddBloomFilter(types::Collection collection, JsonObject& json) {
  ASSIGN_OR_RETURN(const types::BloomFilter filter,
                   types::BloomFilter::Open(std::move(collection)));
  const types::BloomLayout& layout = filter.layout();
  std::vector<std::string> sub_filters;
  std::uint64_t items_left = layout.items();
  for (const types::SubFilter& sub_filter : layout.sub_filters()) {
    const std::uint64_t items = std::min(items_left, sub_filter.capacity);
    items_left -= items;
    sub_filters.push_back(JsonObject()
                              .Add("capacity", sub_filter.capacity)
                              .Add("items", items)
                              .Add("bytes", sub_filter.bytes)
                              .Add("hashes", sub_filter.hashes)
                              .Text());
  }
  const std::uint64_t expansion = layout.options().expansion;
  json.Raw("bloom", JsonObject()
                        .Add("error_rate", layout.options().error_rate)
                        .Raw("expansion", expansion == 0 ? "null" : std::to_string(expansion))
                        .Raw("sub_filters", JsonArray(sub_filters))
                        .Text());
  return OkStatus();
}

Status AddCollection(const Call& call, types::Collection& collection, JsonObject& json) {
  const types::Type type = collection.metadata.type;
  ASSIGN_OR_RETURN(const std::uint64_t size, ShownSize(collection.metadata));
  json.Add("type", types::NameOf(type)).Add("size", size);
  if (type == types::Type::kBloom) RETURN_IF_ERROR(AddBloomFilter(collection, json));
  if (type != types::Type::kBloom && type != types::Type::kJson)
    return AddRowPage(call, collection, json);
  json.Raw("next", "null");
  return OkStatus();
}

}  // namespace

Result<std::uint64_t> ShownSize(const types::Metadata& metadata) {
  if (metadata.type != types::Type::kBloom) return metadata.count;
  const Result<types::BloomLayout> layout = types::BloomLayout::Decode(metadata.payload);
  if (!layout.ok()) return Error(Code::kCorruption, layout.error().message());
  return layout->items();
}

Result<types::StreamRange> StreamRangeOf(const Call& call, ScanOrder order) {
  types::StreamRange range;
  if (call.Text("cursor").empty()) return range;
  const std::optional<types::StreamId> id = types::ParseRowId(call.Text("cursor"));
  if (!id) return service::InvalidArgument("cursor: expected the ID of a stream entry");
  (order == ScanOrder::kForward ? range.from : range.to) = *id;
  return range;
}

Reply ValueView(const Call& call) {
  ASSIGN_OR_RETURN(const RequestedKey key, call.Key());
  types::SnapshotRecords records(call.db());
  KeyLookup lookup{key.stored};
  call.db().LookupMany({&lookup, 1}, {.snapshot = &records.snapshot()});
  RETURN_IF_ERROR(lookup.status);
  if (!lookup.value) return server::HttpError(404, "no such key");
  const std::string_view value = ShownValue(key.stored, lookup.value->view());
  JsonObject json;
  json.Add("key", key.name).Raw("expires_at_ms", TimeOrNull(lookup.expires_at_ms));
  const types::Record stored{key.stored, value, lookup.expires_at_ms,
                             lookup.marked() && types::DecodeMetadata(value).ok()};
  ASSIGN_OR_RETURN(const std::optional<std::string> description,
                   DescribeRawRecord(records, stored));
  if (description) json.Add("description", *description);
  if (!types::IsString(stored)) {
    ASSIGN_OR_RETURN(types::Collection collection, types::Collection::Open(records, stored));
    RETURN_IF_ERROR(AddCollection(call, collection, json));
  } else {
    ASSIGN_OR_RETURN(const types::String string, types::String::Open(records, stored));
    RETURN_IF_ERROR(AddString(call, string, json));
  }
  return JsonReply(json);
}

}  // namespace beachdb::inspector
