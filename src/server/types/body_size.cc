#include "types/body_size.h"

#include <algorithm>
#include <string_view>

#include "base/try.h"
#include "types/member_records.h"

namespace beachdb::types {
namespace {

// Estimates the size of a body with long names, which are not in the records of their members.
Result<std::uint64_t> EstimateFromNames(const Collection& collection) {
  constexpr std::uint64_t kSampledNames = 16, kSampledBytes = 1u << 20;
  std::uint64_t samples = 0, bytes = 0;
  RETURN_IF_ERROR(VisitMembers(collection, [&](std::string_view name, std::string_view value) {
    bytes += name.size() + value.size();
    return ++samples < kSampledNames && bytes < kSampledBytes;
  }));
  return bytes / std::max<std::uint64_t>(samples, 1) * collection.metadata.count;
}

}  // namespace

Result<std::uint64_t> EstimateBodySize(const Collection& collection) {
  constexpr std::uint64_t kSampledRecords = 16;
  if (!collection.has_body()) return std::uint64_t{0};
  if (collection.metadata.has(kLongNames)) return EstimateFromNames(collection);
  const Type type = collection.metadata.type;
  if (type == Type::kString) return collection.metadata.count;
  const Part part = type == Type::kList     ? Part::kListElements
                    : type == Type::kStream ? Part::kStreamEntries
                                            : Part::kMembers;
  std::uint64_t samples = 0, bytes = 0;
  RETURN_IF_ERROR(collection.records().Scan(collection.KeyOf(part), collection.EndOf(part),
                                            ScanOrder::kForward,
                                            [&](const Record& record) -> Result<bool> {
                                              bytes += record.key.size() + record.value.size();
                                              return ++samples < kSampledRecords;
                                            }));
  const std::uint64_t records_per_element = type == Type::kSortedSet ? 2 : 1;
  return bytes * collection.metadata.count * records_per_element /
         std::max<std::uint64_t>(samples, 1);
}

}  // namespace beachdb::types
