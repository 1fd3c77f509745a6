// The checks before a server starts on an archive, and before anything writes to a log.
#pragma once

#include <string>

#include "archive/log_description.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// Returns whether a server or cluster without any data may start on this archive. It returns
// kConflict, with a message that names the restore command, if any log has a base. Other errors
// are those of the store. `database` is the UUID of the server's database, if it has one. The
// archive's own database may start, because its last state may have no keys.
Status MayStartEmpty(objects::ObjectStore& store, const std::string& database = {});

// Returns kConflict if the archive holds data of a server or cluster, but none of its logs belongs
// to the database with the UUID `database`.
Status RefuseOtherDatabase(objects::ObjectStore& store, const std::string& database);

// Creates the description of a log unless it exists, and tests with it that the store supports
// conditional writes. Returns kNotSupported if it does not. Returns kConflict if a server or a
// cluster would add its first log to the archive of another database. A damaged description is
// no error.
Status RegisterLog(objects::ObjectStore& store, const LogDescription& description);

}  // namespace beachdb::archive
