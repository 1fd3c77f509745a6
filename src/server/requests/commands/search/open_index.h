// The first steps of the FT.* commands: finding an index of the command's database, and checking
// that the user may use it.
#pragma once

#include <optional>
#include <string_view>

#include "search/catalog.h"
#include "search/index_state.h"
#include "service/call.h"

namespace beachdb::service {

// Returns NOPERM unless the user has the right for all keys under the prefixes. Less would not do,
// because counts and scores reveal the keys that a filter has removed.
Status CheckIndexRight(const Call& call, const search::Schema& schema, Right right);

// Returns the index with this name or alias. In a transaction or a script, the index includes the
// earlier writes.
Result<search::Index> OpenIndex(Call& call, std::string_view name, Right right);

// Works like OpenIndex for a query, which needs a complete index. If the backfill is still running,
// it postpones the command and returns nullopt, and the handler must return OK at once. If the
// command cannot wait any longer, the error states the progress. During a rebuild, it returns
// Index::ForQueries at once.
Result<std::optional<search::Index>> OpenCompleteIndex(Call& call, std::string_view name);

// Postpones the command if it has met the error of Field::RequireBuilt and can still wait. The
// handler must then return OK at once. Otherwise it returns the error.
Status AwaitUnbuiltField(Call& call, const Error& error);

// Estimates the fraction of its keys that a backfill has passed. The result is less than 1.
Result<double> EstimateProgress(Call& call, const search::Index& index,
                                const search::Backfill& backfill);

}  // namespace beachdb::service
