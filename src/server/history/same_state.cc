#include "history/same_state.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/try.h"
#include "types/hash/hash.h"
#include "types/string/string.h"
#include "types/transfer/chunk.h"

namespace beachdb::history {
namespace {

Result<bool> IsSameString(const KeyState& before, const KeyState& after) {
  constexpr std::uint64_t kStepBytes = 1u << 20;
  ASSIGN_OR_RETURN(const auto first, types::String::Open(*before.records, *before.record));
  ASSIGN_OR_RETURN(const auto second, types::String::Open(*after.records, *after.record));
  if (first.size() != second.size()) return false;
  std::array<std::string, 2> buffers;
  for (std::uint64_t begin = 0; begin < first.size(); begin += kStepBytes) {
    const std::uint64_t end = std::min(begin + kStepBytes, first.size());
    ASSIGN_OR_RETURN(const std::string_view one, first.Read(begin, end, buffers[0]));
    ASSIGN_OR_RETURN(const std::string_view other, second.Read(begin, end, buffers[1]));
    if (one != other) return false;
  }
  return true;
}

// The order of the rows depends on the layout, so this adds up their 128-bit hashes.
Result<std::array<std::uint64_t, 2>> SumOfRows(const KeyState& state, std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(const auto collection, types::Collection::Open(*state.records, *state.record));
  std::array<std::uint64_t, 2> sum = {};
  std::string bytes;
  const auto add = [&](types::Row row, std::uint64_t number) -> Result<bool> {
    bytes = types::BigEndian(number);
    types::AppendRow(bytes, row);
    const XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
    sum = {sum[0] + hash.low64, sum[1] + hash.high64};
    return true;
  };
  if (collection.metadata.type == types::Type::kHash) {
    ASSIGN_OR_RETURN(const types::Hash hash, types::Hash::Open(collection, {now_ms}));
    RETURN_IF_ERROR(
        hash.VisitFields([&](std::string_view field, std::string_view value, std::uint64_t ms) {
          return add(std::array{field, value}, ms);
        }));
    return sum;
  }
  const bool is_list = collection.metadata.type == types::Type::kList;
  std::uint64_t index = 0;
  RETURN_IF_ERROR(types::VisitContents(
      collection, [&](types::Row row) { return add(row, is_list ? index++ : 0); }));
  return sum;
}

}  // namespace

Result<bool> IsSameState(const KeyState& before, const KeyState& after) {
  if (!before.record || !after.record) return !before.record && !after.record;
  if (before.record->expires_at_ms != after.record->expires_at_ms ||
      types::IsString(*before.record) != types::IsString(*after.record)) {
    return false;
  }
  if (types::IsString(*before.record)) return IsSameString(before, after);
  if (types::TypeOfMetadata(before.record->value) != types::TypeOfMetadata(after.record->value))
    return false;
  ASSIGN_OR_RETURN(const auto first, SumOfRows(before, after.expiry_now_ms));
  ASSIGN_OR_RETURN(const auto second, SumOfRows(after, after.expiry_now_ms));
  return first == second;
}

}  // namespace beachdb::history
