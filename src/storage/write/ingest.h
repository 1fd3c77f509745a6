// Copies or links table files that were built elsewhere (beachdb/table_file.h) into the database
// directory.
//
// Each table is renamed to a file number of this database. It keeps its original identity, on which
// its checksums depend, and the manifest records that identity (FileMetadata::origin). The contents
// and the name of the file are durable before it is added to the manifest. After a crash in
// between, the next open removes the file as an orphan. It can do so because the file was first
// listed in INGESTED (tree/ingested_tables.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "manifest/file_metadata.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// Owns table files that are not in the manifest yet. The destructor removes them, unless
// NoteOutcome has said to keep them.
class NewFiles {
 public:
  explicit NewFiles(EngineContext& context) : context_(context) {}
  ~NewFiles();
  NewFiles(const NewFiles&) = delete;
  NewFiles& operator=(const NewFiles&) = delete;

  void Add(std::uint64_t number) { numbers_.push_back(number); }
  // Keeps the files if they were installed, or if the outcome is unknown because the database
  // became read-only (`poisoned`).
  void NoteOutcome(const Status& installed, bool poisoned) {
    if (installed.ok() || poisoned) numbers_.clear();
  }

 private:
  EngineContext& context_;
  std::vector<std::uint64_t> numbers_;
};

// Verifies every byte of the files and checks that their key ranges do not overlap. Then copies or
// links each file into the database directory, and adds it to `made`. Returns the metadata of the
// tables, without base seqnos. `paths` are resolved in the file system `outside`. Error messages
// name the file.
Result<std::vector<FileMetadata>> PrepareIngest(EngineContext& context, LsmTree& tree,
                                                FileSystem& outside,
                                                std::span<const std::string> paths, IngestMode mode,
                                                NewFiles& made);

}  // namespace beachdb
