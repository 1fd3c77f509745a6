// Registers and describes the list commands and SORT.
#include "commands/table.h"

#include "commands/lists/list_commands.h"

namespace beachdb::service {

std::span<const CommandSpec> ListCommands() {
  using enum Route;
  using enum Timeout;
  constexpr KeySpec kKeysBeforeTimeout{1, KeySpec::kAllButLast};
  constexpr Special kOrdinary = Special::kNone;
  // clang-format off
  static constexpr CommandSpec kCommands[] = {
      {"lpush", -3, kWrite, kOneKey, lists::LPush, "key element [element ...]"},
      {"rpush", -3, kWrite, kOneKey, lists::RPush, "key element [element ...]"},
      {"lpushx", -3, kWrite, kOneKey, lists::LPushX, "key element [element ...]"},
      {"rpushx", -3, kWrite, kOneKey, lists::RPushX, "key element [element ...]"},
      {"lpop", -2, kWrite, kOneKey, lists::LPop, "key [count]"},
      {"rpop", -2, kWrite, kOneKey, lists::RPop, "key [count]"},
      {"lmpop", -4, kWrite, {2, KeySpec::kCounted}, lists::LMPop, "numkeys key [key ...] LEFT|RIGHT [COUNT count]"},
      {"lmove", 5, kWrite, kTwoKeys, lists::LMove, "source destination LEFT|RIGHT LEFT|RIGHT"},
      {"rpoplpush", 3, kWrite, kTwoKeys, lists::RPopLPush, "source destination"},
      {"blpop", -3, kWrite, kKeysBeforeTimeout, lists::BLPop, "key [key ...] timeout", kNoFlags, kOrdinary, kLastArgument},
      {"brpop", -3, kWrite, kKeysBeforeTimeout, lists::BRPop, "key [key ...] timeout", kNoFlags, kOrdinary, kLastArgument},
      {"blmpop", -5, kWrite, {3, KeySpec::kCounted}, lists::LMPop, "timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]", kNoFlags, kOrdinary, kFirstArgument},
      {"blmove", 6, kWrite, kTwoKeys, lists::LMove, "source destination LEFT|RIGHT LEFT|RIGHT timeout", kNoFlags, kOrdinary, kLastArgument},
      {"brpoplpush", 4, kWrite, kTwoKeys, lists::RPopLPush, "source destination timeout", kNoFlags, kOrdinary, kLastArgument},
      {"llen", 2, kRead, kOneKey, lists::LLen, "key"},
      {"lindex", 3, kRead, kOneKey, lists::LIndex, "key index", kReadsBodies},
      {"lset", 4, kWrite, kOneKey, lists::LSet, "key index element"},
      {"lrange", 4, kRead, kOneKey, lists::LRange, "key start stop", kReadsBodies},
      {"ltrim", 4, kWrite, kOneKey, lists::LTrim, "key start stop"},
      {"lrem", 4, kWrite, kOneKey, lists::LRem, "key count element"},
      {"linsert", 5, kWrite, kOneKey, lists::LInsert, "key BEFORE|AFTER pivot element"},
      {"lpos", -3, kRead, kOneKey, lists::LPos, "key element [RANK rank] [COUNT count] [MAXLEN length]", kReadsBodies},
      {"sort", -2, kWrite, kOneKey, lists::Sort, "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA] [STORE destination]", kKeepsSource},
      {"sort_ro", -2, kRead, kOneKey, lists::Sort, "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA]", kReadsBodies},
  };
  // clang-format on
  return kCommands;
}

std::span<const CommandDoc> ListDocs() {
  constexpr std::string_view kInserts = "RW insert";
  constexpr std::string_view kDeletes = "RW delete";
  constexpr const char* kPushCost = "O(m) for m added elements";
  constexpr const char* kPopCost = "O(m) for m returned elements";
  constexpr const char* kMultiPopCost = "O(k + m) for k keys and m returned elements";
  constexpr const char* kIndexCost = "O(1); O(log n) after many changes in the middle";
  constexpr const char* kSortCost =
      "O(n log n) for n elements, and one lookup per element and pattern";
  // clang-format off
  static constexpr CommandDoc kDocs[] = {
      {"lpush", "list", kFastWrite, "Adds elements at the left end of a list.", kInserts, {}, kPushCost},
      {"rpush", "list", kFastWrite, "Adds elements at the right end of a list.", kInserts, {}, kPushCost},
      {"lpushx", "list", kFastWrite, "Adds elements at the left end of a list that exists.", kInserts, {}, kPushCost},
      {"rpushx", "list", kFastWrite, "Adds elements at the right end of a list that exists.", kInserts, {}, kPushCost},
      {"lpop", "list", kFastWrite, "Removes and returns the leftmost elements of a list.", kTakesValue, {}, kPopCost},
      {"rpop", "list", kFastWrite, "Removes and returns the rightmost elements of a list.", kTakesValue, {}, kPopCost},
      {"lmpop", "list", kDocWrites, "Pops elements from the first of several lists that exists.", kTakesValue, {}, kMultiPopCost},
      {"lmove", "list", kDocWrites, "Moves an element from an end of one list to an end of another.", kTakesValue, kInserts, "O(1)"},
      {"rpoplpush", "list", kDocWrites, "Works like LMOVE with RIGHT LEFT.", kTakesValue, kInserts, "O(1)"},
      {"blpop", "list", kDocWrites, "Pops the leftmost element of one of several lists, or waits for one.", kTakesValue, {}, "O(k) for k keys"},
      {"brpop", "list", kDocWrites, "Pops the rightmost element of one of several lists, or waits for one.", kTakesValue, {}, "O(k) for k keys"},
      {"blmpop", "list", kDocWrites, "Works like LMPOP, but waits for an element.", kTakesValue, {}, kMultiPopCost},
      {"blmove", "list", kDocWrites, "Works like LMOVE, but waits for an element.", kTakesValue, kInserts, "O(1)"},
      {"brpoplpush", "list", kDocWrites, "Works like BLMOVE with RIGHT LEFT.", kTakesValue, kInserts, "O(1)"},
      {"llen", "list", kFastRead, "Returns the number of elements of a list.", kInspectsKey, {}, "O(1)"},
      {"lindex", "list", kDocReads, "Returns the element at an index of a list.", kReadsValue, {}, kIndexCost},
      {"lset", "list", kDocWrites, "Replaces the element at an index of a list.", kEditsValue, {}, kIndexCost},
      {"lrange", "list", kDocReads, "Returns the elements in a range of indexes of a list.", kReadsValue, {}, kPopCost},
      {"ltrim", "list", kDocWrites, "Deletes the elements outside a range of indexes of a list.", kDeletes, {}, "O(1); at most O(m) for m deleted elements after changes in the middle"},
      {"lrem", "list", kDocWrites, "Deletes elements with a given value from a list.", kDeletes, {}, "O(n) for n searched elements"},
      {"linsert", "list", kDocWrites, "Inserts an element next to another element of a list.", kInserts, {}, "O(n) for n elements before the pivot"},
      {"lpos", "list", kDocReads, "Returns the indexes of the elements with a given value in a list.", kReadsValue, {}, "O(n) for n searched elements"},
      {"sort", "generic", kDocWrites | kDocDangerous, "Sorts a list, set or sorted set, and returns or stores the result.", kReadsValue, {}, kSortCost},
      {"sort_ro", "generic", kDocReads | kDocDangerous, "Works like SORT without STORE.", kReadsValue, {}, kSortCost},
  };
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
