// Lists and describes the commands of this folder.
#include "commands/table.h"

#include "commands/bits/handlers.h"

namespace beachdb::service {

std::span<const CommandRow> BitCommands() {
  using enum Route;
  static constexpr KeySpec kKeysAfterOperation{2, KeySpec::kToTheEnd};
  constexpr const char* kRange = "O(r) for a range of r bytes";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"getbit", 3, kRead, kOneKey, bits::GetBit, "key offset"}, {"bitmap", kFastRead, "Returns one bit of a value.", "O(1)", kReadsValue}},
      {{"setbit", 4, kWrite, kOneKey, bits::SetBit, "key offset bit"}, {"bitmap", kDocWrites, "Changes one bit of a value and returns the old bit.", "O(1); the first change of a whole value of b bytes is O(b)", kExchangesValue}},
      {{"bitcount", -2, kRead, kOneKey, bits::BitCount, "key [start [end [BYTE|BIT]]]"}, {"bitmap", kDocReads, "Returns how many bits of a value are 1.", kRange, kReadsValue}},
      {{"bitpos", -3, kRead, kOneKey, bits::BitPos, "key bit [start [end [BYTE|BIT]]]"}, {"bitmap", kDocReads, "Returns the position of the first bit that is 0 or 1.", kRange, kReadsValue}},
      {{"bitop", -4, kWrite, kKeysAfterOperation, bits::BitOp, "AND|OR|XOR|NOT destination key [key ...]", kWritesFirstKey}, {"bitmap", kDocWrites, "Combines values bit by bit and stores the result.", "O(b) for b bytes in all values", kReplacesValue, kReadsValue}},
      {{"bitfield", -2, kWrite, kOneKey, bits::BitField, "key [GET type offset|SET type offset value|INCRBY type offset increment|OVERFLOW WRAP|SAT|FAIL ...]"}, {"bitmap", kDocWrites, "Reads and changes integers at any bit offsets of a value.", "O(m) for m operations; the first change of a whole value of b bytes is O(b)", kExchangesValue}},
      {{"bitfield_ro", -2, kRead, kOneKey, bits::BitField, "key [GET type offset ...]"}, {"bitmap", kFastRead, "Reads integers at any bit offsets of a value.", "O(m) for m operations", kReadsValue}},
      {{"lcs", -3, kRead, kTwoKeys, bits::Lcs, "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]"}, {"string", kDocReads, "Finds the longest common subsequence of two values.", "O(a * b / 64) for values of a and b bytes", kReadsValue}},
      {{"pfadd", -2, kWrite, kOneKey, bits::PfAdd, "key [element ...]"}, {"hyperloglog", kFastWrite, "Adds elements to a HyperLogLog.", "O(m) for m elements; a change rewrites up to 12 KiB", kInsertsValue}},
      {{"pfcount", -2, kRead, kAllKeys, bits::PfCount, "key [key ...]"}, {"hyperloglog", kDocReads, "Estimates the number of distinct elements in the union of HyperLogLogs.", "O(k) for k keys of up to 12 KiB", kReadsValue}},
      {{"pfmerge", -2, kWrite, kAllKeys, bits::PfMerge, "destination [source ...]", kWritesFirstKey}, {"hyperloglog", kDocWrites, "Adds the elements of HyperLogLogs to another one.", "O(k) for k keys of up to 12 KiB", "RW access insert", kReadsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
