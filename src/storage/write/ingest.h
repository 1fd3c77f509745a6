// Copies or links table files that were built elsewhere (beachdb/table_file.h) into the database
// directory.
//
// Each table gets a new name, with a file number of this database. Its header keeps the original
// database ID and file number, because its checksums depend on them, and the manifest records both
// (FileMetadata::origin).
//
// The file's contents and name are made durable before the table is added to the manifest. If the
// process crashes between those two steps, the next open removes the file. Recovery recognizes the
// file as its own because it was listed in the INGESTED file beforehand (tree/ingested_tables.h).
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

// Owns table files that are not in the manifest yet, and removes them when destroyed. The files are
// kept if NoteOutcome reports that they were added to the manifest, or may have been added.
class NewFiles {
 public:
  explicit NewFiles(EngineContext& context) : context_(context) {}
  ~NewFiles();
  NewFiles(const NewFiles&) = delete;
  NewFiles& operator=(const NewFiles&) = delete;

  void Add(std::uint64_t number) { numbers_.push_back(number); }
  // Records the result of adding the files to the manifest. The files are kept if that succeeded.
  // They are also kept if the database became read-only (`poisoned`), because the manifest edit may
  // then have reached the disk.
  void NoteOutcome(const Status& installed, bool poisoned) {
    if (installed.ok() || poisoned) numbers_.clear();
  }

 private:
  EngineContext& context_;
  std::vector<std::uint64_t> numbers_;
};

// Verifies every byte of the table files at `paths`, and checks that their key ranges do not
// overlap. Then copies or links each file into the database directory, and adds it to `made`.
// Returns the metadata of the tables, whose seqnos are assigned later, at commit. `paths` are
// resolved in the file system `outside`. Error messages name the file.
Result<std::vector<FileMetadata>> PrepareIngest(EngineContext& context, LsmTree& tree,
                                                FileSystem& outside,
                                                std::span<const std::string> paths, IngestMode mode,
                                                NewFiles& made);

}  // namespace beachdb
