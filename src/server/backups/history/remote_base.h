// Opens a base as a read-only database, which downloads only the blocks that it reads. The
// checksums of the blocks take the place of the hashes in the base's record.
//
// Thread safety: the database is thread-safe. The Reading must outlive the object.
#pragma once

#include <memory>
#include <utility>

#include "beachdb/db.h"
#include "history/interval_plan.h"
#include "history/key_matcher.h"
#include "history/reading.h"
#include "io/environment.h"

namespace beachdb::history {

class RemoteBase {
 public:
  // The database's memory budget is 4 MiB for literal keys, and 64 MiB for patterns.
  static Result<RemoteBase> Open(const Reading& reading, const Family& family,
                                 const KeyMatcher& matcher);

  // Nothing expires in this database.
  const Db& db() const { return db_; }

 private:
  RemoteBase(std::unique_ptr<Environment> environment, Db db)
      : environment_(std::move(environment)), db_(std::move(db)) {}

  std::unique_ptr<Environment> environment_;
  Db db_;
};

}  // namespace beachdb::history
