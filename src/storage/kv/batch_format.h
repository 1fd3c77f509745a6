// Defines the encoding of a write batch. The same bytes are used in a WriteBatch, in the WAL and on
// the network. docs/internals/formats/batch.md specifies the format, and batch_format_test.cc
// checks the table on that page.
//
//   offset  size  field
//        0     4  operation count
//        4     n  operations, back to back:
//                   1       kind            see kv/internal_key.h
//                   varint  key size        1 to kMaxKeySize
//                   k       key
//                   varint  value size      0 to kMaxValueSize; omitted for kDelete
//                   v       value
//
//   kind            key                 value
//   kDelete         key to delete       none
//   kPut            key to write        new value
//   kDeleteRange    start of the range  exclusive end of the range; greater than the start
//   kPutExpiring    key to write        expiry time in seconds, then the value (see expiry.h)
//   kPutExpiringMs  key to write        expiry time in milliseconds, then the value
//   kPutMarked      key to write        expiry time in milliseconds or 0, then the value
//   kGuard          key to check        an encoded Guard; guards precede all other operations
//
// If a batch commits with the first sequence number s, its i-th operation gets the number s + i.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "beachdb/result.h"
#include "kv/internal_key.h"

namespace beachdb {

inline constexpr std::size_t kBatchHeaderSize = 4;

struct BatchOp {
  Kind kind;
  std::string_view key;
  std::string_view value;  // empty for kDelete
};

// A guard is a precondition on one key. The batch commits only if all of its guards hold.
//
//   offset  size  field
//        0     1  condition           Condition
//        1     n  operand             the value for kEqual; an 8-byte sequence number for
//                                     kUnchanged and kVersion
struct Guard {
  enum class Condition : std::uint8_t {
    kAbsent = 1,  // the key has no value
    kEqual = 2,   // the key's value equals `value`
    // Requires that the key has not been written since `seqno`. The check can wrongly succeed for a
    // deleted key, because a compaction may have dropped its tombstone, so new guards use kVersion.
    // Stored batches still hold this condition, and WithoutExpectedValues writes it with kMaxSeqno
    // as a guard that always holds.
    kUnchanged = 3,
    // Requires that the key's current value has the sequence number `seqno`. If `seqno` is 0, it
    // requires that the key has no value.
    kVersion = 4,
  };
  Condition condition = Condition::kAbsent;
  std::string_view value;
  Seqno seqno = 0;
};
std::string EncodeGuard(const Guard& guard);
// Decodes and returns the precondition that is stored as the value of a kGuard operation.
// REQUIRES: the operation belongs to a validated batch.
Guard DecodeGuard(std::string_view encoded);

inline std::size_t BatchOpSizeMax(std::string_view key, std::string_view value) {
  return 1 + 5 + key.size() + 5 + value.size();
}

// Appends the encoding of `op` to `out`, with `head` before its value. It checks nothing, and does
// not update an operation count.
inline void EncodeBatchOp(std::string& out, const BatchOp& op, std::string_view head = {}) {
  out.push_back(static_cast<char>(op.kind));
  PutLengthPrefixed(out, op.key);
  if (op.kind == Kind::kDelete) return;
  PutVarint64(out, head.size() + op.value.size());
  if (!head.empty()) out.append(head);
  out.append(op.value);
}

// Appends `op` to `batch`. Returns kInvalidArgument and leaves `batch` unchanged if the operation
// is invalid or would exceed a size limit.
Status AppendBatchOp(std::string& batch, const BatchOp& op);
// Works like AppendBatchOp for a kind with an expiry time, which it puts before `op.value`.
Status AppendExpiringOp(std::string& batch, const BatchOp& op, std::uint64_t expires_at);
// Works like AppendBatchOp, but inserts `op` at byte offset `at` of the batch. `at` must be the
// start of an existing operation or the end of the batch.
Status InsertBatchOp(std::string& batch, std::size_t at, const BatchOp& op);

// Returns the byte offset at which the preconditions (kGuard operations) of a valid batch end and
// its other operations begin.
std::size_t GuardsEnd(std::string_view batch);
std::uint32_t CountGuards(std::string_view batch);
inline bool HasGuards(std::string_view batch) {
  return batch.size() > kBatchHeaderSize &&
         static_cast<Kind>(batch[kBatchHeaderSize]) == Kind::kGuard;
}

std::uint32_t BatchCount(std::string_view batch);

// Checks the whole encoding of `batch`: the operation count, the kinds, the sizes, and that no
// bytes are left over. Returns kCorruption with the index and offset of the first invalid
// operation.
Status ValidateBatch(std::string_view batch);

// Decodes and returns the operation at `p`, and advances `p` past it. This function is on the hot
// path from the WAL to the memtable, so it checks nothing.
// REQUIRES: the batch was validated, or was built by this library.
inline BatchOp TakeBatchOp(const char*& p) {
  const auto take_sized = [&p] {
    std::uint32_t size = 0;
    for (int shift = 0;; shift += 7) {
      const auto byte = static_cast<unsigned char>(*p++);
      size |= static_cast<std::uint32_t>(byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    const std::string_view bytes(p, size);
    p += size;
    return bytes;
  };
  BatchOp op;
  op.kind = static_cast<Kind>(*p++);
  op.key = take_sized();
  if (op.kind != Kind::kDelete) op.value = take_sized();
  return op;
}

// Iterates over the operations of a validated batch. Next returns false at the end of the batch.
class BatchReader {
 public:
  explicit BatchReader(std::string_view validated)
      : p_(validated.data() + kBatchHeaderSize), end_(validated.data() + validated.size()) {}

  // Returns the address of the next operation.
  const char* position() const { return p_; }

  bool Next(BatchOp& op) {
    if (p_ == end_) return false;
    op = TakeBatchOp(p_);
    return true;
  }

 private:
  const char* p_;
  const char* end_;
};

}  // namespace beachdb
