// PinnedTables holds one manifest state of an open database, and keeps its table files from being
// deleted. Checkpoints and backups use it to link or copy those files while writes, flushes and
// compactions continue.
//
// Thread safety: this class is not thread-safe, but other threads may keep using the database.
//
// Lifetime: the database must outlive this object. The pinned files occupy disk space until it is
// destroyed.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "manifest/manifest_state.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

class PinnedTables {
 public:
  // Pins the current tables without flushing first.
  PinnedTables(EngineContext& context, LsmTree& tree);
  // Flushes `db` and pins its tables, which then hold every write that was acknowledged before the
  // call. Returns kInvalidArgument if the database was opened read-only.
  static Result<PinnedTables> Of(Db& db);

  FileSystem& fs() const { return context_->fs; }
  Clock& clock() const { return context_->clock; }
  const std::string& directory() const { return context_->directory; }
  const DatabaseId& database() const { return context_->database; }
  const ManifestState& state() const { return state_; }
  // Returns a file number that the constructor reserved for the caller. It is greater than the
  // number of every pinned file.
  std::uint64_t file_number() const { return file_number_; }

 private:
  EngineContext* context_;
  ReadStateRef hold_;
  ManifestState state_;
  std::uint64_t file_number_;
};

}  // namespace beachdb
