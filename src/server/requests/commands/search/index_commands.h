// The handlers of this folder that table.cc lists, and the steps that BEACH.SWEEP runs.
#pragma once

#include <cstdint>

#include "search/write/indexer.h"
#include "service/call.h"

namespace beachdb::service::indexes {

// definitions.cc
Status Create(Call& call);
Status Alter(Call& call);
Status Drop(Call& call);
Status AddAlias(Call& call);
Status UpdateAlias(Call& call);
Status DeleteAlias(Call& call);

// reports.cc
Status Info(Call& call);
Status List(Call& call);
Status ListAliases(Call& call);

// upkeep.cc
// Ends a step when it has used this much work from now on.
search::Indexer::HasTime StepOf(const Call& call, std::uint64_t work);
// Runs one step of the backfill. The last step of a rebuild deletes the previous version.
Status ContinueBuild(Call& call, const search::Index& index,
                     const search::Indexer::HasTime& has_time);
// Runs BEACH.SWEEP BACKFILL|DUE|UPGRADE id. It does nothing if that index no longer exists.
Status RunUpkeepStep(Call& call);

}  // namespace beachdb::service::indexes
