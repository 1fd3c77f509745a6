// Builds the tables of a bulk load in parallel, while the caller adds entries.
//
// The caller's entries are collected in a buffer called a piece, which holds about one table of
// data. Background threads (Lane::kLoad) build a table from each full piece. If more than one piece
// is waiting, the calling thread builds a table too, which keeps all CPUs and the disk busy.
//
// Thread safety: not thread-safe. Internally, a mutex protects the queue of pieces.
// Memory: up to five pieces exist at a time. Each has the size of a table, but at most an eighth of
// the memory budget. This memory is not charged to the budget.
// Errors: an error from the file system or the table builder is returned when the next piece is
// full, or by Finish. Once the disk reserve has been released, building a table fails with
// kNoSpace.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "background/reserve_manager.h"
#include "beachdb/result.h"
#include "io/executor.h"
#include "manifest/file_metadata.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "write/ingest.h"

namespace beachdb {

class BulkTables {
 public:
  BulkTables(EngineContext& context, Executor& executor, LsmTree& tree, ReserveManager& reserve);
  ~BulkTables();  // Removes the table files, unless they were added to the database.
  BulkTables(const BulkTables&) = delete;
  BulkTables& operator=(const BulkTables&) = delete;

  // Adds an entry. Tables are built in the background, so a returned error may come from building a
  // table of earlier entries.
  // REQUIRES: the key is greater than the previous key, and the key and value are within the size
  // limits.
  Status Add(std::string_view key, std::string_view value);
  // Builds the remaining tables, and returns all tables in key order. The table files and their
  // directory entries have been synced when this function returns. Call it only once.
  Result<std::vector<FileMetadata>> Finish();
  // Records whether the tables were added to the database, which decides whether the destructor
  // removes their files (see NewFiles::NoteOutcome).
  void NoteOutcome(const Status& installed, bool poisoned) {
    made_.NoteOutcome(installed, poisoned);
  }

 private:
  struct Piece;
  class PieceBuilder;
  // While this object exists, the bulk load counts as active and the database cannot be closed.
  // This keeps the database open until the bulk load has finished removing its unused files.
  class Alive {
   public:
    explicit Alive(EngineContext& context);
    ~Alive();
    Alive(const Alive&) = delete;
    Alive& operator=(const Alive&) = delete;

   private:
    EngineContext& context_;
  };

  Status HandOver();

  const Alive alive_;
  Executor& executor_;
  const std::size_t piece_bytes_;
  std::shared_ptr<PieceBuilder> builder_;  // shared with the scheduled tasks
  std::unique_ptr<Piece> filling_;         // the buffer that Add is filling, or nullptr
  NewFiles made_;
};

}  // namespace beachdb
