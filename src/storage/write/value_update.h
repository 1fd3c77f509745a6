// Turns an Add or an Append into an ordinary put, given the key's current state. The leader of a
// commit group does this for Db::Add and Db::Append, and a transaction does it on its own view.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "write/key_state.h"

namespace beachdb {

struct ValueUpdate {
  enum class Op : std::uint8_t { kAdd, kAppend };
  Op op = Op::kAdd;
  std::string_view key;
  std::int64_t delta = 0;        // only for kAdd
  std::string_view suffix = {};  // only for kAppend
};

// Adds the put that performs `update` on `current` to `batch`, and returns the new number or the
// new length. After an error, the batch is unchanged. current.value may point into the batch.
Result<std::int64_t> PutUpdated(const ValueUpdate& update, const KeyState& current,
                                WriteBatch& batch);

// An update that waits in a commit group. The leader fills in `batch` and `number`.
struct PendingUpdate {
  ValueUpdate update;
  WriteBatch batch = {};
  std::int64_t number = 0;
};

}  // namespace beachdb
