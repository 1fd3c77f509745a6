// A reference stands in the tree for a large value that is stored in a value table.
// docs/internals/formats/value_tables.md specifies the format.
//
//   size    field
//   0 or 8  expiry time   only for the expiring kinds, exactly as in the put (expiry.h)
//   varint  origin        the number of the value table that first held the value
//   varint  size          the size of the value in bytes
//
// A reference has no offset. The value is found under the reference's own key and seqno, so a value
// table can be rewritten without changing any reference.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "kv/internal_key.h"

namespace beachdb {

struct Reference {
  std::uint64_t origin = 0;
  std::uint64_t size = 0;
};

// Returns the kind of the reference that stands for a put of kind `put`, or nullopt if such entries
// always keep their value.
std::optional<Kind> ReferenceKindOf(Kind put);
// Returns the kind of the put that a reference stands for. REQUIRES: IsReference(reference).
Kind PutKindOf(Kind reference);

void AppendReference(std::string& out, const Reference& reference);
// Decodes `stored`, the value of an entry of the reference kind `kind`. Returns nullopt if it is
// malformed.
std::optional<Reference> DecodeReference(Kind kind, std::string_view stored);
// Works like DecodeReference for an entry of a data block, which has been validated.
Reference ReferenceIn(Kind kind, std::string_view stored);

// A number of separated values, and their total size before compression.
struct ValueCount {
  std::uint64_t values = 0;
  std::uint64_t bytes = 0;

  static ValueCount Of(const Reference& reference) { return {1, reference.size}; }
  bool Covers(const ValueCount& part) const { return values >= part.values && bytes >= part.bytes; }
  ValueCount& operator+=(const ValueCount& other) {
    values += other.values;
    bytes += other.bytes;
    return *this;
  }
  ValueCount& operator-=(const ValueCount& other) {
    values -= other.values;
    bytes -= other.bytes;
    return *this;
  }
  // Returns a text such as "3 values of 12288 bytes".
  std::string ToString() const;

  friend bool operator==(const ValueCount&, const ValueCount&) = default;
};

// Counts references by their origin. It has no element for an origin without references.
using ReferenceCounts = std::map<std::uint64_t, ValueCount>;

// Counts the references that a job reads or writes. Neighbouring keys have unrelated origins, so a
// hash table is faster for this purpose than the ordered ReferenceCounts.
class ReferenceTally {
 public:
  // Counts the reference in `stored`. REQUIRES: the same as ReferenceIn.
  void Add(Kind kind, std::string_view stored);
  // Returns an ordered copy of the counts.
  ReferenceCounts counts() const { return {by_origin_.begin(), by_origin_.end()}; }

 private:
  std::unordered_map<std::uint64_t, ValueCount> by_origin_;
};

// Subtracts `part` from `counts`. REQUIRES: `counts` includes all references of `part`.
void SubtractReferences(const ReferenceCounts& part, ReferenceCounts& counts);

}  // namespace beachdb
