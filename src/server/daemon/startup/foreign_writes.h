// A program that changes a standalone database through the library does not update its search
// indexes. The next server notices such writes (service/write/own_writes.h), and builds all indexes
// again. Their records may be wrong, so they answer no queries meanwhile.
#pragma once

#include <string>

#include "base/logger.h"
#include "beachdb/db.h"

namespace beachdb::server {

// Restarts the backfills if another program has written. Call it before the server's first write.
Status ReindexAfterForeignWrites(Db& db, const Logger& logger);
// Does the same for a closed database that is about to start a cluster, if the directory has one.
Status ReindexAfterForeignWrites(const std::string& directory, const Options& options);

}  // namespace beachdb::server
