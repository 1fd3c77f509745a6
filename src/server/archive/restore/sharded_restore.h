// Restores one part of a sharded state from an archive.
#pragma once

#include <string>

#include "archive/restore/part_directory.h"
#include "archive/restore/restore.h"
#include "archive/restore/timeline_plan.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

struct PartReport {
  RestoredNode node;
  RestoreReport total;  // has the sums and the latest time of the shards, but no position
};

// The errors are those of RestorePart and RestoreFromArchive. REQUIRES: plan.is_sharded().
Result<PartReport> RestorePartFromArchive(objects::ObjectStore& store, const TimelinePlan& plan,
                                          const PartChoice& choice, const std::string& directory,
                                          const RestoreOptions& options);

}  // namespace beachdb::archive
