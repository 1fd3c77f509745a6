#include "types/member_records.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

constexpr std::size_t kNameOffset = kPartPrefixSize + sizeof(std::uint64_t);
constexpr int kBitsBelowCursor = 12;

std::string KeyOfHash(const Collection& collection, std::uint64_t hash) {
  std::string key = collection.KeyOf(Part::kMembers);
  AppendBigEndian(key, hash);
  return key;
}

Status VisitMemberRecords(const Collection& collection, std::string_view from, std::string_view to,
                          const RecordVisitor& visit) {
  return collection.records().Scan(from, to, ScanOrder::kForward,
                                   [&](const Record& record) -> Result<bool> {
                                     if (record.key.size() < kNameOffset)
                                       return collection.Damaged("a member's key is short");
                                     return visit(record);
                                   });
}

}  // namespace

std::string MemberKey(const Collection& collection, std::string_view name) {
  std::string key =
      KeyOfHash(collection, XXH3_64bits_withSeed(name.data(), name.size(), collection.head.seed));
  key += name;
  return key;
}

Status VisitMembers(const Collection& collection, const MemberVisitor& visit) {
  return VisitMemberRecords(
      collection, collection.KeyOf(Part::kMembers), collection.EndOf(Part::kMembers),
      [&](const Record& record) { return visit(record.key.substr(kNameOffset), record.value); });
}

Result<std::uint64_t> ScanMembers(const Collection& collection, std::uint64_t cursor,
                                  std::uint64_t count, const MemberVisitor& visit) {
  if (cursor > UINT64_MAX >> kBitsBelowCursor) return std::uint64_t{0};
  std::uint64_t next = 0;
  std::uint64_t visited = 0;
  RETURN_IF_ERROR(VisitMemberRecords(
      collection, KeyOfHash(collection, cursor << kBitsBelowCursor),
      collection.EndOf(Part::kMembers), [&](const Record& record) -> Result<bool> {
        // Members with the same cursor must be in the same page.
        const std::uint64_t its_cursor =
            ReadBigEndian(record.key.substr(kPartPrefixSize)) >> kBitsBelowCursor;
        if (visited >= count && its_cursor != cursor) {
          next = its_cursor;
          return false;
        }
        cursor = its_cursor;
        ++visited;
        RETURN_IF_ERROR(visit(record.key.substr(kNameOffset), record.value));
        return true;
      }));
  return next;
}

Status VisitMembersFromRandom(const Collection& collection, const MemberVisitor& visit) {
  const std::string start = KeyOfHash(collection, collection.records().random().Next());
  bool wants_more = true;
  const RecordVisitor visit_record = [&](const Record& record) -> Result<bool> {
    ASSIGN_OR_RETURN(wants_more, visit(record.key.substr(kNameOffset), record.value));
    return wants_more;
  };
  RETURN_IF_ERROR(
      VisitMemberRecords(collection, start, collection.EndOf(Part::kMembers), visit_record));
  if (!wants_more) return OkStatus();
  return VisitMemberRecords(collection, collection.KeyOf(Part::kMembers), start, visit_record);
}

// The first member after a random hash would be chosen in proportion to the gap before it. Skipping
// a random number of members averages that many gaps.
Result<Member> RandomMember(const Collection& collection) {
  constexpr std::uint64_t kCandidates = 16;
  std::uint64_t skips =
      collection.records().random().Uniform(std::min(kCandidates, collection.head.count));
  std::optional<Member> chosen;
  RETURN_IF_ERROR(VisitMembersFromRandom(
      collection, [&](std::string_view name, std::string_view value) -> Result<bool> {
        if (skips-- == 0) chosen = {std::string(name), std::string(value)};
        return !chosen;
      }));
  if (!chosen) return collection.Damaged("it has fewer members than its head counts");
  return *std::move(chosen);
}

Status CheckMembers(const Collection& collection) {
  std::uint64_t count = 0;
  RETURN_IF_ERROR(VisitMemberRecords(
      collection, collection.KeyOf(Part::kMembers), collection.EndOf(Part::kMembers),
      [&](const Record& record) -> Result<bool> {
        ++count;
        if (record.key == MemberKey(collection, record.key.substr(kNameOffset))) return true;
        return collection.Damaged("a member is stored under a wrong hash");
      }));
  if (count == collection.head.count) return OkStatus();
  return collection.Damaged("its head counts " + std::to_string(collection.head.count) +
                            " members, but its body has " + std::to_string(count));
}

}  // namespace beachdb::types
