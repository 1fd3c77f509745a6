#include "commands/table.h"

#include "commands/search/index_commands.h"

namespace beachdb::service {

std::span<const CommandRow> IndexCommands() {
  using enum Route;
  constexpr const char* kBackfillCost = "O(1); the existing keys are indexed in the background";
  constexpr const char* kAliasesCost = "O(a) for a aliases in the database";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"ft.create", -4, kWrite, kNoKey, indexes::Create, "index [ON HASH|JSON] [PREFIX count prefix ...] [LANGUAGE language] [SCORE score] [STOPWORDS count word ...] SCHEMA field [AS name] type [option ...] [field ...]", kNoTouch}, {"search", kDocWrites, "Creates a search index over the hashes or JSON documents under some prefixes.", kBackfillCost}},
      {{"ft.alter", -6, kWrite, kNoKey, indexes::Alter, "index SCHEMA ADD field [AS name] type [option ...] [field ...]", kNoTouch}, {"search", kDocWrites, "Adds fields to a search index, and builds it again.", kBackfillCost}},
      {{"ft.dropindex", -2, kWrite, kNoKey, indexes::Drop, "index [DD]", kRemoves | kNoTouch, Special::kNone, Timeout::kUnlimited}, {"search", kDocWrites | kDocDangerous, "Deletes a search index, and with DD also its documents.", "O(1), and with DD O(n) for n documents, in steps"}},
      {{"ft.aliasadd", 3, kWrite, kNoKey, indexes::AddAlias, "alias index"}, {"search", kDocWrites, "Gives a search index another name.", kAliasesCost}},
      {{"ft.aliasupdate", 3, kWrite, kNoKey, indexes::UpdateAlias, "alias index"}, {"search", kDocWrites, "Points an alias at a search index, whether or not it exists already.", kAliasesCost}},
      {{"ft.aliasdel", 2, kWrite, kNoKey, indexes::DeleteAlias, "alias"}, {"search", kDocWrites, "Deletes an alias of a search index.", "O(1)"}},
      {{"ft.aliaslist", 2, kScan, kNoKey, indexes::ListAliases, "index", kInMulti}, {"search", kDocReads, "Lists the aliases of a search index.", kAliasesCost}},
      {{"ft.info", 2, kScan, kNoKey, indexes::Info, "index", kInMulti}, {"search", kDocReads, "Describes a search index: its schema, size, failures and progress.", kAliasesCost}},
      {{"ft._list", 1, kScan, kNoKey, indexes::List, "", kInMulti}, {"search", kDocReads, "Lists the search indexes of the database that the user may query.", "O(n) for n indexes"}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
