// Changes the folder appenddirname. Each change replaces the manifest atomically and durably, and
// removes files only afterwards. A manifest is *blocked* while its first line is a sentence for
// which Redis refuses it (see aof_manifest.h).
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "predecessor/redis_files.h"
#include "service/settings.h"

namespace beachdb::predecessor {

class AppendOnlyFolder {
 public:
  AppendOnlyFolder(FileSystem& fs, const service::Settings& settings)
      : fs_(fs), settings_(settings) {}

  // Blocks the files that `folder` describes, and creates the manifest if there is none.
  Status Block(const RedisFolder& folder) const;
  // Makes a copy of the RDB file at `snapshot` the only file of a blocked manifest.
  Status ReplaceWithBase(const std::string& snapshot) const;
  // Removes the sentence, and reserves the space that the next Block needs on a full disk.
  Status Unblock() const;

 private:
  std::string BlockLine() const;
  Status WriteManifest(std::string_view text) const;

  FileSystem& fs_;
  const service::Settings& settings_;
  const std::string path_ = JoinPath(settings_.snapshot_dir(), settings_.appenddirname);
};

// Creates `to` as a hard link, or as a synced copy if that is impossible.
Status LinkOrCopy(FileSystem& fs, const std::string& from, const std::string& to);

}  // namespace beachdb::predecessor
