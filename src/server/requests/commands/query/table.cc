// The commands that query a search index.
#include "commands/table.h"

#include "commands/query/aggregate.h"
#include "commands/query/cursors.h"
#include "commands/query/hybrid.h"
#include "commands/query/search.h"
#include "commands/query/tag_values.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Status FtSearch(Call& call) { return RunSearch(call, QueryRequest::Of(call)); }
Status FtAggregate(Call& call) { return RunAggregate(call, QueryRequest::Of(call)); }
Status FtExplain(Call& call) { return RunExplain(call, ExplainAs::kText); }
Status FtExplainCli(Call& call) { return RunExplain(call, ExplainAs::kLines); }

// LIMITED changes nothing, because a profile never lists the terms of a pattern.
Status FtProfile(Call& call) {
  search::Words rest = call.args.subspan(3);
  search::TakeKeyword(rest, "limited");
  if (!search::TakeKeyword(rest, "query") || rest.empty())
    return InvalidArgument("FT.PROFILE needs the keyword QUERY and a query");
  const QueryRequest request{call.args[1], rest[0], rest.subspan(1), true};
  if (call.Is(2, "search")) return RunSearch(call, request);
  if (call.Is(2, "aggregate")) return RunAggregate(call, request);
  return InvalidArgument("FT.PROFILE supports only SEARCH and AGGREGATE");
}

}  // namespace

std::span<const CommandRow> QueryCommands() {
  using enum Route;
  constexpr unsigned kFlags = kReadsBodies | kInMulti;
  constexpr const char* kQueryCost = "O(p + b) for p postings read and b bytes of loaded documents";
  constexpr const char* kPlanCost = "O(c) for c clauses";
  static constexpr CommandRow kCommands[] = {
      {{.name = "ft.search", .arity = -3, .route = kScan, .run = FtSearch, .flags = kFlags},
       {.syntax =
            "index query [NOCONTENT] [VERBATIM] [NOSTOPWORDS] [WITHSCORES] [WITHSORTKEYS] [FILTER "
            "field min max] [GEOFILTER field longitude latitude radius unit] [INKEYS count key "
            "...] [INFIELDS count field ...] [RETURN count name ...] "
            "[SUMMARIZE [FIELDS count field ...] [FRAGS count] [LEN words] [SEPARATOR text]] "
            "[HIGHLIGHT [FIELDS count field ...] [TAGS open close]] [SLOP slop] [INORDER] "
            "[LANGUAGE language] [SCORER scorer] [SORTBY name [ASC|DESC]] [LIMIT offset count] "
            "[TIMEOUT milliseconds] [PARAMS count name value ...] [DIALECT dialect]",
        .summary = "Finds the documents of a search index that match a query.",
        .cost = kQueryCost,
        .flags = kDocReads}},
      {{.name = "ft.aggregate", .arity = -3, .route = kScan, .run = FtAggregate, .flags = kFlags},
       {.syntax = "index query [VERBATIM] [ADDSCORES] [SCORER scorer] [LOAD count field ...] "
                  "[GROUPBY count property ... [REDUCE reducer count argument ... [AS name]]] "
                  "[APPLY expression AS name] [FILTER expression] [SORTBY count property ... [MAX "
                  "rows]] [LIMIT offset count] [WITHCOUNT] [WITHCURSOR [COUNT rows] [MAXIDLE "
                  "milliseconds]] [TIMEOUT milliseconds] [PARAMS count "
                  "name value ...] [DIALECT dialect]",
        .summary = "Groups, transforms and sorts the documents that match a query.",
        .cost = "O(p + b + m log m) for p postings read, b bytes of loaded documents and m matches",
        .flags = kDocReads}},
      {{.name = "ft.cursor", .arity = -2, .route = kScan, .run = RunCursor, .flags = kReadsBodies},
       {.syntax = "subcommand",
        .summary = "Reads or closes a cursor of FT.AGGREGATE.",
        .cost = "Depends on the subcommand",
        .flags = kDocReads}},
      {{.name = "ft.hybrid", .arity = -7, .route = kScan, .run = RunHybrid, .flags = kFlags},
       {.syntax = "index SEARCH query [SCORER scorer] [YIELD_SCORE_AS name] VSIM field parameter "
                  "[KNN count option ...|RANGE count option ...] [FILTER query] [YIELD_SCORE_AS "
                  "name] [COMBINE RRF|LINEAR count option ...] [step ...] [TIMEOUT milliseconds] "
                  "PARAMS count name value ...",
        .summary = "Merges the best matches of a text query and of a vector query.",
        .cost = kQueryCost,
        .flags = kDocReads}},
      {{.name = "ft.tagvals", .arity = 3, .route = kScan, .run = FtTagVals, .flags = kFlags},
       {.syntax = "index field",
        .summary = "Lists the distinct tags of a field of a search index.",
        .cost = "O(t) for t distinct tags",
        .flags = kDocReads}},
      {{.name = "ft.explain", .arity = -3, .route = kScan, .run = FtExplain, .flags = kFlags},
       {.syntax = "index query [option ...]",
        .summary = "Shows how a query is parsed, and what it will read.",
        .cost = kPlanCost,
        .flags = kDocReads}},
      {{.name = "ft.explaincli", .arity = -3, .route = kScan, .run = FtExplainCli, .flags = kFlags},
       {.syntax = "index query [option ...]",
        .summary = "Works like FT.EXPLAIN, but replies with an array of lines.",
        .cost = kPlanCost,
        .flags = kDocReads}},
      {{.name = "ft.profile", .arity = -5, .route = kScan, .run = FtProfile, .flags = kFlags},
       {.syntax = "index SEARCH|AGGREGATE [LIMITED] QUERY query [option ...]",
        .summary = "Runs a query, and reports what each clause and phase has read.",
        .cost = kQueryCost,
        .flags = kDocReads}},
  };
  return kCommands;
}

}  // namespace beachdb::service
