// Stores the batches that `beach load` has read. In such a batch, a marked put holds a chunk of a
// collection (see types/transfer/chunk.h), not a metadata record. A put may also hold the
// definition of an index (see rdb_keys/index_definition.h).
//
// The first chunk of a collection replaces its key, so a repeated load duplicates nothing. The TTL
// is set with the last chunk, so that the collection cannot expire between its chunks. The
// functions ask `consent` before they omit an index or an alias.
#pragma once

#include "beachdb/db.h"
#include "beachdb/write_batch.h"
#include "kv/batch_format.h"
#include "tools/beach/remote.h"
#include "tools/cli/consent.h"

namespace beachdb::tools {

// Appends a put or a delete to `batch`. Returns kInvalidArgument for any other operation.
Status CopyOperation(const BatchOp& op, WriteBatch& batch);
// Makes the next server index the functions again, as it must if a library's text is stored.
Status DeleteFunctionIndex(Db& db);
// Writes the keys of the batch atomically, and then creates its indexes.
Status WriteToDirectory(Db& db, const WriteBatch& batch, Consent& consent);
// Writes the batch in order, on a connection that uses the database `selected`. If that is 0, a key
// with the prefix of another database goes to that database. It takes several requests if the batch
// has such keys, collections, scripts or the empty key, or spans the slots of a sharded cluster.
Status WriteToServer(Remote& server, int selected, const WriteBatch& batch, Consent& consent);
// Writes a batch of puts whose keys have the prefixes of their databases (see service/keyspace.h).
// REQUIRES: the connection uses database 0.
Status WriteToAllDatabases(Remote& server, const WriteBatch& batch, Consent& consent);

}  // namespace beachdb::tools
