// Lists and creates the search indexes of a server or a directory, and keeps those of a directory
// correct when a tool changes its keys.
#pragma once

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "rdb_keys/index_definition.h"
#include "tools/beach/remote.h"
#include "tools/cli/consent.h"

namespace beachdb::tools {

using rdb_keys::IndexDefinition;
using rdb_keys::IndexDefinitions;

// Makes the next server index all keys again. Call it before any write that bypasses the server,
// which notices such a write only in a directory that it has marked (service/write/own_writes.h).
Status RestartIndexes(Db& db);

// Returns the indexes of all databases. REQUIRES: the connection uses database 0.
Result<IndexDefinitions> IndexesOfServer(Remote& server);

// These functions create an index and its aliases. They never replace an existing one. If that
// differs, or if the server refuses the index, they ask `consent` to omit it.
Status CreateIndexInDirectory(Db& db, const IndexDefinition& index, Consent& consent);
// `selected` is the database of the connection.
Status CreateIndexOnServer(Remote& server, int selected, const IndexDefinition& index,
                           Consent& consent);

}  // namespace beachdb::tools
