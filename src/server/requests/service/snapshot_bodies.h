// Lets the reads of one event loop share the decoded state of bodies (see types/body_cache.h) for
// as long as they see the same state of the same database. Any write to that database ends it.
//
// Thread safety: none. Lifetime: the object keeps neither the database nor a snapshot alive.
#pragma once

#include <cstdint>
#include <memory>

#include "beachdb/db.h"
#include "types/body_cache.h"

namespace beachdb::service {

class SnapshotBodies {
 public:
  // Returns the cache for the reads of `snapshot`, which belongs to `db`.
  types::BodyCache& Of(const std::shared_ptr<Db>& db, const Snapshot& snapshot) {
    // A new database may have the address of a closed one, so the owners are compared.
    if (snapshot.seqno() != seqno_ || db_.owner_before(db) || db.owner_before(db_)) {
      cache_.Clear();
      db_ = db;
      seqno_ = snapshot.seqno();
    }
    return cache_;
  }

 private:
  std::weak_ptr<Db> db_;
  std::uint64_t seqno_ = 0;
  types::BodyCache cache_;
};

}  // namespace beachdb::service
