#include "commands/table.h"

#include "commands/search/index_commands.h"

namespace beachdb::service {

std::span<const CommandRow> IndexCommands() {
  using enum Route;
  constexpr const char* kBackfillCost = "O(1); the existing keys are indexed in the background";
  constexpr const char* kAliasesCost = "O(a) for a aliases in the database";
  static constexpr CommandRow kCommands[] = {
      {{.name = "ft.create",
        .arity = -4,
        .route = kWrite,
        .run = indexes::Create,
        .flags = kNoTouch},
       {.syntax =
            "index [ON HASH|JSON] [PREFIX count prefix ...] [LANGUAGE language] [SCORE score] "
            "[STOPWORDS count word ...] SCHEMA field [AS name] type [option ...] [field ...]",
        .summary = "Creates a search index over the hashes or JSON documents under some prefixes.",
        .cost = kBackfillCost,
        .flags = kDocWrites}},
      {{.name = "ft.alter", .arity = -6, .route = kWrite, .run = indexes::Alter, .flags = kNoTouch},
       {.syntax = "index SCHEMA ADD field [AS name] type [option ...] [field ...]",
        .summary = "Adds fields to a search index, which answers queries on the others meanwhile.",
        .cost = kBackfillCost,
        .flags = kDocWrites}},
      {{.name = "ft.dropindex",
        .arity = -2,
        .route = kWrite,
        .run = indexes::Drop,
        .flags = kRemoves | kNoTouch,
        .timeout = Timeout::kUnlimited},
       {.syntax = "index [DD]",
        .summary = "Deletes a search index, and with DD also its documents.",
        .cost = "O(1), and with DD O(n) for n documents, in steps",
        .flags = kDocWrites | kDocDangerous}},
      {{.name = "ft.aliasadd", .arity = 3, .route = kWrite, .run = indexes::AddAlias},
       {.syntax = "alias index",
        .summary = "Gives a search index another name.",
        .cost = kAliasesCost,
        .flags = kDocWrites}},
      {{.name = "ft.aliasupdate", .arity = 3, .route = kWrite, .run = indexes::UpdateAlias},
       {.syntax = "alias index",
        .summary = "Points an alias at a search index, whether or not it exists already.",
        .cost = kAliasesCost,
        .flags = kDocWrites}},
      {{.name = "ft.aliasdel", .arity = 2, .route = kWrite, .run = indexes::DeleteAlias},
       {.syntax = "alias",
        .summary = "Deletes an alias of a search index.",
        .cost = "O(1)",
        .flags = kDocWrites}},
      {{.name = "ft.aliaslist",
        .arity = 2,
        .route = kScan,
        .run = indexes::ListAliases,
        .flags = kInMulti},
       {.syntax = "index",
        .summary = "Lists the aliases of a search index.",
        .cost = kAliasesCost,
        .flags = kDocReads}},
      {{.name = "ft.info", .arity = 2, .route = kScan, .run = indexes::Info, .flags = kInMulti},
       {.syntax = "index",
        .summary = "Describes a search index: its schema, size, failures and progress.",
        .cost = kAliasesCost,
        .flags = kDocReads}},
      {{.name = "ft._list", .arity = 1, .route = kScan, .run = indexes::List, .flags = kInMulti},
       {.summary = "Lists the search indexes of the database that the user may query.",
        .cost = "O(n) for n indexes",
        .flags = kDocReads}},
  };
  return kCommands;
}

}  // namespace beachdb::service
