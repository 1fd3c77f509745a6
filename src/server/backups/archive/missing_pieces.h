// Finds the bases that have lost a piece, for `beach backup list`.
#pragma once

#include <span>
#include <vector>

#include "archive/survey.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// Compares the records of the surveyed bases with a listing of the pieces, which it does not read.
// It skips the logs of backups, which have no restorable times.
Result<std::vector<MissingPiece>> FindMissingPieces(objects::ObjectStore& store,
                                                    std::span<const LogSurvey> logs);

}  // namespace beachdb::archive
