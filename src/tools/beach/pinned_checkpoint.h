// Presents the pinned tables of an open database as the files of a checkpoint. The other files
// exist only in memory, so an interrupted backup leaves nothing in the database's directory.
//
// Thread safety: none. Lifetime: the database must stay open until this object is destroyed.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "archive/checkpoint_files.h"
#include "engine/pinned_tables.h"

namespace beachdb::tools {

class PinnedCheckpoint final : public archive::CheckpointFiles {
 public:
  explicit PinnedCheckpoint(PinnedTables pinned);

  Result<std::vector<archive::CheckpointFile>> List() override;
  Status Read(const std::string& name, std::uint64_t offset, std::span<char> out) override;

 private:
  const PinnedTables pinned_;
  archive::LocalCheckpoint tables_;
  std::map<std::string, std::string> small_files_;  // the contents, by name
};

}  // namespace beachdb::tools
