// Lists and describes the commands of this folder.
#include "commands/table.h"

#include "commands/bits/handlers.h"

namespace beachdb::service {

std::span<const CommandSpec> BitCommands() {
  using enum Route;
  static constexpr KeySpec kKeysAfterOperation{2, KeySpec::kToTheEnd};
  static constexpr CommandSpec kCommands[] = {
      {"getbit", 3, kRead, kOneKey, bits::GetBit, "key offset"},
      {"setbit", 4, kWrite, kOneKey, bits::SetBit, "key offset bit"},
      {"bitcount", -2, kRead, kOneKey, bits::BitCount, "key [start [end [BYTE|BIT]]]"},
      {"bitpos", -3, kRead, kOneKey, bits::BitPos, "key bit [start [end [BYTE|BIT]]]"},
      {"bitop", -4, kWrite, kKeysAfterOperation, bits::BitOp,
       "AND|OR|XOR|NOT destination key [key ...]", kWritesFirstKey},
      {"bitfield", -2, kWrite, kOneKey, bits::BitField,
       "key [GET type offset|SET type offset value|INCRBY type offset increment|"
       "OVERFLOW WRAP|SAT|FAIL ...]"},
      {"bitfield_ro", -2, kRead, kOneKey, bits::BitField, "key [GET type offset ...]"},
      {"lcs", -3, kRead, kTwoKeys, bits::Lcs,
       "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]"},
      {"pfadd", -2, kWrite, kOneKey, bits::PfAdd, "key [element ...]"},
      {"pfcount", -2, kRead, kAllKeys, bits::PfCount, "key [key ...]"},
      {"pfmerge", -2, kWrite, kAllKeys, bits::PfMerge, "destination [source ...]", kWritesFirstKey},
  };
  return kCommands;
}

std::span<const CommandDoc> BitDocs() {
  constexpr const char* kRange = "O(r) for a range of r bytes";
  // clang-format off
static constexpr CommandDoc kDocs[] = {
    {"getbit", "bitmap", kFastRead, "Returns one bit of a value.", kReadsValue, {}, "O(1)"},
    {"setbit", "bitmap", kDocWrites, "Changes one bit of a value and returns the old bit.", kExchangesValue, {}, "O(1); the first change of a whole value of b bytes is O(b)"},
    {"bitcount", "bitmap", kDocReads, "Returns how many bits of a value are 1.", kReadsValue, {}, kRange},
    {"bitpos", "bitmap", kDocReads, "Returns the position of the first bit that is 0 or 1.", kReadsValue, {}, kRange},
    {"bitop", "bitmap", kDocWrites, "Combines values bit by bit and stores the result.", kReplacesValue, kReadsValue, "O(b) for b bytes in all values"},
    {"bitfield", "bitmap", kDocWrites, "Reads and changes integers at any bit offsets of a value.", kExchangesValue, {}, "O(m) for m operations; the first change of a whole value of b bytes is O(b)"},
    {"bitfield_ro", "bitmap", kFastRead, "Reads integers at any bit offsets of a value.", kReadsValue, {}, "O(m) for m operations"},
    {"lcs", "string", kDocReads, "Finds the longest common subsequence of two values.", kReadsValue, {}, "O(a * b / 64) for values of a and b bytes"},
    {"pfadd", "hyperloglog", kFastWrite, "Adds elements to a HyperLogLog.", "RW insert", {}, "O(m) for m elements; a change rewrites up to 12 KiB"},
    {"pfcount", "hyperloglog", kDocReads, "Estimates the number of distinct elements in the union of HyperLogLogs.", kReadsValue, {}, "O(k) for k keys of up to 12 KiB"},
    {"pfmerge", "hyperloglog", kDocWrites, "Adds the elements of HyperLogLogs to another one.", "RW access insert", kReadsValue, "O(k) for k keys of up to 12 KiB"},
};
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
