// Describes what a reader would see for one key, whether its newest version is stored in the tree
// or is an operation of a batch that has not been applied yet.
#pragma once

#include <string_view>

#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "read/point_reader.h"

namespace beachdb {

struct KeyState {
  bool exists = false;
  // The next three fields are meaningful only if the key exists.
  bool marked = false;
  std::string_view value;
  Moment expires_at;  // 0 if the value has no TTL
};

// Returns true unless `expires_at` is 0, which stands for a value without a TTL.
inline bool IsExpiry(Moment expires_at) { return expires_at.IsAfter({}); }

inline KeyState StateOf(const PointHit& hit) {
  return {hit.found, IsMarked(hit), hit.value, hit.expires_at};
}

// Returns the state in which the write `op` leaves a key that it affects. `now` returns the time on
// the database's clock, and is called only for a value with a TTL.
template <typename Now>
KeyState StateAfter(const BatchOp& op, Now now) {
  if (!IsExpiring(op.kind)) return {op.kind == Kind::kPut, false, op.value, {}};
  const Moment expires_at = EndOf(op.kind, op.value);
  return {!HasTtl(op.kind, op.value) || expires_at.IsAfter(now()), op.kind == Kind::kPutMarked,
          ValueBehindExpiry(op.value), expires_at};
}

}  // namespace beachdb
