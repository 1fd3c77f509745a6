// The rows of the JSON commands in the command table.
#include "commands/table.h"

#include "commands/json/handlers.h"

namespace beachdb::service {

std::span<const CommandRow> JsonCommands() {
  using enum Route;
  constexpr KeySpec kTriples{1, KeySpec::kToTheEnd, 3}, kBeforePath{1, KeySpec::kAllButLast},
      kAfterSubcommand{2, 2};
  constexpr const char* kCost = "O(b) for a document of b bytes";
  constexpr const char* kAllCost = "O(b) for b bytes in all documents";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"json.set", -4, kWrite, kOneKey, JsonSet, "key path value [NX | XX]"}, {"json", kDocWrites, "Stores a JSON document, or a value within one.", kCost, kEditsValue}},
      {{"json.mset", -4, kWrite, kTriples, JsonMSet, "key path value [key path value ...]"}, {"json", kDocWrites, "Stores values in several documents atomically.", kAllCost, kEditsValue}},
      {{"json.merge", 4, kWrite, kOneKey, JsonMerge, "key path value"}, {"json", kDocWrites, "Applies a merge patch to the values at a path.", kCost, kEditsValue}},
      {{"json.get", -2, kRead, kOneKey, JsonGet, "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]"}, {"json", kDocReads, "Returns the values at one or more paths as JSON text.", kCost, kReadsValue}},
      {{"json.mget", -3, kRead, kBeforePath, JsonMGet, "key [key ...] path"}, {"json", kDocReads, "Returns the values at one path in several documents.", kAllCost, kReadsValue}},
      {{"json.del", -2, kWrite, kOneKey, JsonDel, "key [path]", kRemoves}, {"json", kDocWrites, "Deletes the values at a path.", kCost, kDeletesValue}},
      {{"json.forget", -2, kWrite, kOneKey, JsonDel, "key [path]", kRemoves}, {"json", kDocWrites, "Works like JSON.DEL.", kCost, kDeletesValue}},
      {{"json.clear", -2, kWrite, kOneKey, JsonClear, "key [path]", kRemoves}, {"json", kDocWrites, "Empties the arrays and objects at a path, and sets its numbers to 0.", kCost, kEditsValue}},
      {{"json.type", -2, kRead, kOneKey, JsonType, "key [path]"}, {"json", kDocReads, "Returns the types of the values at a path.", kCost, kReadsValue}},
      {{"json.toggle", 3, kWrite, kOneKey, JsonToggle, "key path"}, {"json", kDocWrites, "Negates the booleans at a path.", kCost, kExchangesValue}},
      {{"json.numincrby", 4, kWrite, kOneKey, JsonNumIncrBy, "key path number"}, {"json", kDocWrites, "Adds to the numbers at a path.", kCost, kExchangesValue}},
      {{"json.nummultby", 4, kWrite, kOneKey, JsonNumMultBy, "key path number"}, {"json", kDocWrites, "Multiplies the numbers at a path.", kCost, kExchangesValue}},
      {{"json.numpowby", 4, kWrite, kOneKey, JsonNumPowBy, "key path number"}, {"json", kDocWrites, "Raises the numbers at a path to a power.", kCost, kExchangesValue}},
      {{"json.strlen", -2, kRead, kOneKey, JsonStrLen, "key [path]"}, {"json", kDocReads, "Returns the lengths in bytes of the strings at a path.", kCost, kReadsValue}},
      {{"json.strappend", -3, kWrite, kOneKey, JsonStrAppend, "key [path] value"}, {"json", kDocWrites, "Appends a JSON string to the strings at a path.", kCost, kInsertsValue}},
      {{"json.arrlen", -2, kRead, kOneKey, JsonArrLen, "key [path]"}, {"json", kDocReads, "Returns the lengths of the arrays at a path.", kCost, kReadsValue}},
      {{"json.arrindex", -4, kRead, kOneKey, JsonArrIndex, "key path value [start [stop]]"}, {"json", kDocReads, "Returns the first position of a value in the arrays at a path.", kCost, kReadsValue}},
      {{"json.arrappend", -4, kWrite, kOneKey, JsonArrAppend, "key path value [value ...]"}, {"json", kDocWrites, "Appends values to the arrays at a path.", kCost, kInsertsValue}},
      {{"json.arrinsert", -5, kWrite, kOneKey, JsonArrInsert, "key path index value [value ...]"}, {"json", kDocWrites, "Inserts values into the arrays at a path.", kCost, kInsertsValue}},
      {{"json.arrpop", -2, kWrite, kOneKey, JsonArrPop, "key [path [index]]", kRemoves}, {"json", kDocWrites, "Removes and returns one element of each array at a path.", kCost, kTakesValue}},
      {{"json.arrtrim", 5, kWrite, kOneKey, JsonArrTrim, "key path start stop", kRemoves}, {"json", kDocWrites, "Keeps only a range of each array at a path.", kCost, kDeletesValue}},
      {{"json.objkeys", -2, kRead, kOneKey, JsonObjKeys, "key [path]"}, {"json", kDocReads, "Returns the names in the objects at a path.", kCost, kReadsValue}},
      {{"json.objlen", -2, kRead, kOneKey, JsonObjLen, "key [path]"}, {"json", kDocReads, "Returns the numbers of members of the objects at a path.", kCost, kReadsValue}},
      {{"json.resp", -2, kRead, kOneKey, JsonResp, "key [path]"}, {"json", kDocReads, "Returns the values at a path as nested arrays.", kCost, kReadsValue}},
      {{"json.debug", -2, kRead, kAfterSubcommand, JsonDebug, "subcommand [key [path]]"}, {"json", 0, "Describes a JSON document.", kCost}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
