// Registers and describes the list commands and SORT.
#include "commands/table.h"

#include "commands/lists/list_commands.h"

namespace beachdb::service {

std::span<const CommandRow> ListCommands() {
  using enum Route;
  using enum Timeout;
  constexpr KeySpec kKeysBeforeTimeout{1, KeySpec::kAllButLast};
  constexpr Special kOrdinary = Special::kNone;
  constexpr const char* kPushCost = "O(m) for m added elements";
  constexpr const char* kPopCost = "O(m) for m returned elements";
  constexpr const char* kMultiPopCost = "O(k + m) for k keys and m returned elements";
  constexpr const char* kIndexCost = "O(1); O(log n) after many changes in the middle";
  constexpr const char* kSortCost =
      "O(n log n) for n elements, and one lookup per element and pattern";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"lpush", -3, kWrite, kOneKey, lists::LPush, "key element [element ...]"}, {"list", kFastWrite, "Adds elements at the left end of a list.", kPushCost, kInsertsValue}},
      {{"rpush", -3, kWrite, kOneKey, lists::RPush, "key element [element ...]"}, {"list", kFastWrite, "Adds elements at the right end of a list.", kPushCost, kInsertsValue}},
      {{"lpushx", -3, kWrite, kOneKey, lists::LPushX, "key element [element ...]"}, {"list", kFastWrite, "Adds elements at the left end of a list that exists.", kPushCost, kInsertsValue}},
      {{"rpushx", -3, kWrite, kOneKey, lists::RPushX, "key element [element ...]"}, {"list", kFastWrite, "Adds elements at the right end of a list that exists.", kPushCost, kInsertsValue}},
      {{"lpop", -2, kWrite, kOneKey, lists::LPop, "key [count]"}, {"list", kFastWrite, "Removes and returns the leftmost elements of a list.", kPopCost, kTakesValue}},
      {{"rpop", -2, kWrite, kOneKey, lists::RPop, "key [count]"}, {"list", kFastWrite, "Removes and returns the rightmost elements of a list.", kPopCost, kTakesValue}},
      {{"lmpop", -4, kWrite, {2, KeySpec::kCounted}, lists::LMPop, "numkeys key [key ...] LEFT|RIGHT [COUNT count]"}, {"list", kDocWrites, "Pops elements from the first of several lists that exists.", kMultiPopCost, kTakesValue}},
      {{"lmove", 5, kWrite, kTwoKeys, lists::LMove, "source destination LEFT|RIGHT LEFT|RIGHT"}, {"list", kDocWrites, "Moves an element from an end of one list to an end of another.", "O(1)", kTakesValue, kInsertsValue}},
      {{"rpoplpush", 3, kWrite, kTwoKeys, lists::RPopLPush, "source destination"}, {"list", kDocWrites, "Works like LMOVE with RIGHT LEFT.", "O(1)", kTakesValue, kInsertsValue}},
      {{"blpop", -3, kWrite, kKeysBeforeTimeout, lists::BLPop, "key [key ...] timeout", kNoFlags, kOrdinary, kLastArgument}, {"list", kDocWrites, "Pops the leftmost element of one of several lists, or waits for one.", "O(k) for k keys", kTakesValue}},
      {{"brpop", -3, kWrite, kKeysBeforeTimeout, lists::BRPop, "key [key ...] timeout", kNoFlags, kOrdinary, kLastArgument}, {"list", kDocWrites, "Pops the rightmost element of one of several lists, or waits for one.", "O(k) for k keys", kTakesValue}},
      {{"blmpop", -5, kWrite, {3, KeySpec::kCounted}, lists::LMPop, "timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]", kNoFlags, kOrdinary, kFirstArgument}, {"list", kDocWrites, "Works like LMPOP, but waits for an element.", kMultiPopCost, kTakesValue}},
      {{"blmove", 6, kWrite, kTwoKeys, lists::LMove, "source destination LEFT|RIGHT LEFT|RIGHT timeout", kNoFlags, kOrdinary, kLastArgument}, {"list", kDocWrites, "Works like LMOVE, but waits for an element.", "O(1)", kTakesValue, kInsertsValue}},
      {{"brpoplpush", 4, kWrite, kTwoKeys, lists::RPopLPush, "source destination timeout", kNoFlags, kOrdinary, kLastArgument}, {"list", kDocWrites, "Works like BLMOVE with RIGHT LEFT.", "O(1)", kTakesValue, kInsertsValue}},
      {{"llen", 2, kRead, kOneKey, lists::LLen, "key"}, {"list", kFastRead, "Returns the number of elements of a list.", "O(1)", kInspectsKey}},
      {{"lindex", 3, kRead, kOneKey, lists::LIndex, "key index", kReadsBodies}, {"list", kDocReads, "Returns the element at an index of a list.", kIndexCost, kReadsValue}},
      {{"lset", 4, kWrite, kOneKey, lists::LSet, "key index element"}, {"list", kDocWrites, "Replaces the element at an index of a list.", kIndexCost, kEditsValue}},
      {{"lrange", 4, kRead, kOneKey, lists::LRange, "key start stop", kReadsBodies}, {"list", kDocReads, "Returns the elements in a range of indexes of a list.", kPopCost, kReadsValue}},
      {{"ltrim", 4, kWrite, kOneKey, lists::LTrim, "key start stop"}, {"list", kDocWrites, "Deletes the elements outside a range of indexes of a list.", "O(1); at most O(m) for m deleted elements after changes in the middle", kDeletesValue}},
      {{"lrem", 4, kWrite, kOneKey, lists::LRem, "key count element"}, {"list", kDocWrites, "Deletes elements with a given value from a list.", "O(n) for n searched elements", kDeletesValue}},
      {{"linsert", 5, kWrite, kOneKey, lists::LInsert, "key BEFORE|AFTER pivot element"}, {"list", kDocWrites, "Inserts an element next to another element of a list.", "O(n) for n elements before the pivot", kInsertsValue}},
      {{"lpos", -3, kRead, kOneKey, lists::LPos, "key element [RANK rank] [COUNT count] [MAXLEN length]", kReadsBodies}, {"list", kDocReads, "Returns the indexes of the elements with a given value in a list.", "O(n) for n searched elements", kReadsValue}},
      {{"sort", -2, kWrite, kOneKey, lists::Sort, "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA] [STORE destination]", kKeepsSource}, {"generic", kDocWrites | kDocDangerous, "Sorts a list, set or sorted set, and returns or stores the result.", kSortCost, kReadsValue}},
      {{"sort_ro", -2, kRead, kOneKey, lists::Sort, "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA]", kReadsBodies}, {"generic", kDocReads | kDocDangerous, "Works like SORT without STORE.", kSortCost, kReadsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
