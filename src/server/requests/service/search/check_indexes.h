// Checks the collections and the search indexes of a database. `beach verify`, BEACH.VERIFY, the
// check of an archive and the simulations share it.
#pragma once

#include <string>
#include <vector>

#include "beachdb/db.h"

namespace beachdb::service {

// Returns the problems, of which it lists at most 100. It returns an error only if it cannot read
// the records.
Result<std::vector<std::string>> CheckCollectionsAndIndexes(const Db& db);

}  // namespace beachdb::service
