// Connects the search indexes to the write path. After the handler of a command, the Evaluator
// calls UpdateIndexes, which reindexes each key that the command has changed. No handler therefore
// needs code for indexes, and a command that is undone takes its index records with it.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "search/catalog.h"
#include "server_base/slots.h"

namespace beachdb::service {

class Call;
struct Service;
struct Shard;

// The definitions of the indexes that a shard maintains, as its sequencer sees them.
class IndexCache {
 public:
  // The versions of the cache share the definitions, so that a change does not parse them again.
  std::vector<std::shared_ptr<const search::Index>> indexes;
};

// Returns whether the shard maintains the indexes of this database. Only a whole database can have
// indexes. Until its purge, a shard also stores the indexes of other databases, and ignores them.
bool HoldsIndexesOf(const Shard& shard, int database);

// Returns the latest format of indexes that all members of the cluster can maintain.
search::IndexFormat UsableIndexFormat(const Service& service);

// Returns an error if the layout would hash a database that has an index.
Status CheckIndexesAllow(const Db& db, const cluster::Layout& layout);

// Sets Shard::indexes from the database, before the sequencer runs writes.
Status LoadIndexes(Shard& shard);
// Returns whether an encoded batch of another leader may change a definition, so that LoadIndexes
// must follow it.
bool MayChangeDefinitions(std::string_view batch);
// Adds an index that the command has created to Shard::indexes, in place of one with its name.
Status CacheIndex(Call& call, const search::Index& index);
// Removes an index that the command has dropped from Shard::indexes.
Status UncacheIndex(Call& call, const search::Index& index);

// Reindexes the keys that the command, or its transaction or script, has changed so far. It must
// not run while a collection is half written.
Status UpdateIndexes(Call& call);
// Reindexes one stored key at once. A command that deletes many keys calls it for each, so that it
// knows its work in time to stop.
Status UpdateIndexesOf(Call& call, std::string_view key);

// Deletes all indexes of a database.
Status DropIndexesOf(Call& call, int database);

}  // namespace beachdb::service
