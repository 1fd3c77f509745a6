#include "rdb_keys/read_value.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/try.h"
#include "rdb/payload.h"
#include "rdb_keys/write_value.h"
#include "service/limits/work.h"
#include "types/transfer/chunk.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::rdb_keys {
namespace {

// Counts work and memory. It remembers a refusal, because the server must see that error unchanged,
// whereas all other errors of the reader mean that the payload is invalid.
class DecodingCosts {
 public:
  explicit DecodingCosts(types::Records& records) : records_(records) {}

  Status Count(std::uint64_t work, std::size_t memory) {
    refusal_ = records_.Spend(work);
    if (refusal_.ok()) refusal_ = records_.Hold(memory);
    return refusal_;
  }
  const Status& refusal() const { return refusal_; }

 private:
  types::Records& records_;
  Status refusal_;
};

// Redis saves a large sorted set in descending order. Adding in that order splits a bucket every
// few members, and each split scans the command's pending writes.
Status SortByScore(DecodedCollection& set, DecodingCosts& costs) {
  using Member = std::tuple<double, std::string_view, std::string_view>;  // The last is the score.
  std::vector<Member> members;
  const types::Chunk unsorted{.type = set.type, .rows = set.rows};
  RETURN_IF_ERROR(unsorted.VisitRows([&](types::Row row) -> Result<bool> {
    RETURN_IF_ERROR(costs.Count(2 * service::kEntryWork, 2 * sizeof(Member)));
    members.emplace_back(types::ParseRowScore(row[1]).value_or(0), row[0], row[1]);
    return true;
  }));
  std::sort(members.begin(), members.end());
  RETURN_IF_ERROR(costs.Count(set.rows.size(), set.rows.size()));
  std::string rows;
  rows.reserve(set.rows.size());
  for (const auto& [score, name, text] : members) types::AppendRow(rows, std::array{name, text});
  set.rows = std::move(rows);
  return OkStatus();
}

Result<DecodedCollection> ReadRows(rdb::PayloadReader& reader, DecodingCosts& costs) {
  ASSIGN_OR_RETURN(const rdb::ValueType type, reader.Open());
  DecodedCollection collection{CollectionTypeOf(type), {}};
  while (true) {
    ASSIGN_OR_RETURN(const rdb::Row row, reader.NextRow());
    if (row.empty()) break;
    std::size_t bytes = 1;
    for (const std::string_view text : row) bytes += 1 + text.size();
    // The buffer of the rows doubles when it grows.
    RETURN_IF_ERROR(costs.Count(service::kEntryWork + bytes, 2 * bytes));
    types::AppendRow(collection.rows, row);
  }
  if (collection.rows.empty()) return Error(Code::kInvalidArgument, "the collection is empty");
  if (collection.type == types::Type::kSortedSet) RETURN_IF_ERROR(SortByScore(collection, costs));
  // The reader does not know what the rows of a filter mean.
  if (collection.type == types::Type::kBloom) {
    const types::Chunk chunk{.type = collection.type, .rows = collection.rows};
    RETURN_IF_ERROR(chunk.CheckRows());
  }
  return collection;
}

}  // namespace

types::Type CollectionTypeOf(rdb::ValueType value_type) {
  using enum types::Type;
  for (const types::Type type : {kHash, kList, kSet, kSortedSet, kJson, kBloom}) {
    if (ValueTypeOf(type) == value_type) return type;
  }
  CHECK(value_type == rdb::ValueType::kStream);
  return kStream;
}

Result<DecodedCollection> DecodeCollection(std::string_view payload, types::Records& records) {
  constexpr std::uint64_t kElementWork = 32;
  DecodingCosts costs(records);
  // The reader copies one part of the payload at a time.
  RETURN_IF_ERROR(costs.Count(payload.size(), payload.size()));
  rdb::PayloadReader reader(
      payload,
      {.before_decompression = [&](std::size_t bytes) { return costs.Count(bytes, bytes); },
       .on_progress =
           [&](std::size_t elements) { return costs.Count(elements * kElementWork, 0); }});
  Result<DecodedCollection> collection = ReadRows(reader, costs);
  RETURN_IF_ERROR(costs.refusal());
  if (collection.ok()) return collection;
  return Error(Code::kInvalidArgument, "Bad data format: " + collection.error().message());
}

}  // namespace beachdb::rdb_keys
