// A hash maps fields to values, and each field can have a TTL. The fields are in a MemberTable, and
// their TTLs are in FieldTtls. See docs/internals/formats/collections-hash.md.
//
// A field that has expired stays stored until it is overwritten or reclaimed, but no function of
// this class shows it. Call Save after the last change. A visitor must not change the hash.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "types/collection.h"
#include "types/hash/field_ttls.h"
#include "types/hash/member_table.h"

namespace beachdb::types {

// The latest expiry time that Redis accepts for a field, in the year 4199.
inline constexpr std::uint64_t kFieldExpiryMsMax = (std::uint64_t{1} << 46) - 1;

// Decides which fields have expired. With the default, all stored fields are visible.
struct FieldClock {
  std::uint64_t now_ms = 0;
  // Receives each expiry time that has passed and on which a result depends.
  std::function<void(std::uint64_t)> on_expiry = nullptr;
  TtlHold hold = TtlHold::kRelease;  // With kHold, no field expires, and Save holds the TTLs.
};

// Receives a field, its value, and its expiry time or 0. Returns whether to continue.
using FieldVisitor =
    std::function<Result<bool>(std::string_view name, std::string_view value, std::uint64_t ms)>;

class Hash {
 public:
  // Makes Put leave the TTL of an existing field unchanged.
  static constexpr std::uint64_t kKeepTtl = UINT64_MAX;

  static Result<Hash> Open(Collection collection, FieldClock clock = {});

  const Collection& collection() const { return table_.collection(); }
  const TtlSummary& ttls() const { return ttls_.summary(); }
  // Returns the number of expired fields that this object has deleted or overwritten.
  std::uint64_t reclaimed() const { return reclaimed_; }
  // Returns whether a field with this expiry time counts as expired.
  bool HasExpired(std::uint64_t expires_at_ms) const;

  // Returns the number of fields, in logarithmic time.
  Result<std::uint64_t> Count();
  // Returns the time at which the next field expires, or 0 if none will.
  Result<std::uint64_t> NextExpiry();
  // Returns the TTL of a field, or nullopt if the field does not exist.
  Result<std::optional<FieldTtl>> TtlOf(std::string_view name) const;
  Status VisitFields(const FieldVisitor& visit) const;

  // These functions work like those of MemberTable.
  Result<bool> Get(std::string_view name, std::string& value) const;
  Result<bool> Contains(std::string_view name) const;
  Status VisitPairs(const MemberVisitor& visit);
  Result<std::uint64_t> Scan(std::uint64_t cursor, std::uint64_t count,
                             const MemberVisitor& visit) const;
  Result<std::vector<Member>> Sample(std::uint64_t count);
  Status SampleWithRepeats(std::uint64_t count, const MemberVisitor& visit);

  // Stores a field with an expiry time, with none for 0, or with kKeepTtl. Returns whether the
  // field is new.
  Result<bool> Put(std::string_view name, std::string_view value, std::uint64_t expires_at_ms = 0);
  // Replaces the TTL `old` that TtlOf has returned. A time of 0 removes the TTL.
  Status SetExpiry(std::string_view name, FieldTtl old, std::uint64_t expires_at_ms);
  // Deletes the field, and returns whether it existed.
  Result<bool> Remove(std::string_view name);
  // Deletes some of the expired fields, with bounded work.
  Status Reclaim();
  // Writes the metadata, or removes the collection if all its fields are deleted or have expired.
  Status Save();

  // Checks all invariants of the layout.
  Status Check();

 private:
  Hash(Collection&& collection, FieldClock&& clock)
      : table_(std::move(collection)), clock_(std::move(clock)) {}

  bool has_expired_fields() const {
    return ttls().count != 0 && ttls().earliest_ms <= clock_.now_ms;
  }
  Result<bool> IsExpiredField(std::string_view name) const;
  Result<FieldTtls::Census> TakeCensus();
  // REQUIRES: count <= size, and `size` is the result of Count.
  Result<std::vector<Member>> SampleInOnePass(std::uint64_t count, std::uint64_t size);

  MemberTable table_;
  FieldTtls ttls_;
  FieldClock clock_;
  std::uint64_t reclaimed_ = 0;
};

// Returns kCorruption if the hash violates an invariant of its layout.
Status CheckHash(const Collection& collection);

}  // namespace beachdb::types
