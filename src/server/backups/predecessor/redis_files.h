// Finds the data files that Redis has left in a directory, and chooses those that are current.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "service/settings.h"

namespace beachdb::predecessor {

// The name of the marker, which says that the files beside it have been loaded.
inline constexpr std::string_view kLoadedName = "beachd-loaded.txt";

// The paths of what a directory holds. A path is empty if nothing of its kind exists.
struct RedisFolder {
  std::string directory;
  std::string snapshot;
  std::string single_aof;
  std::string aof_folder;  // An empty folder does not count.
  std::string marker;
  std::vector<std::string> others;   // They look like Redis's, but no option names them.
  std::vector<std::string> unknown;  // Their names are neither Redis's nor the engine's.

  const std::string& aof() const { return aof_folder.empty() ? single_aof : aof_folder; }
  const std::string& data() const { return aof().empty() ? snapshot : aof(); }
};

// Looks into `directory`, which need not exist.
Result<RedisFolder> InspectFolder(FileSystem& fs, const service::Settings& settings,
                                  const std::string& directory);
// Looks into redis-dir, and into dir if the former has neither data nor a marker.
Result<RedisFolder> FindRedisFolder(FileSystem& fs, const service::Settings& settings);
// Adds to `folder.others` each subdirectory that has a manifest, but not the name in appenddirname.
// It ignores what it cannot read, such as lost+found.
void FindOtherAofFolders(FileSystem& fs, const service::Settings& settings, RedisFolder& folder);

// A file or folder with data that the load does not read.
struct SkippedData {
  std::string path;
  std::string reason;
  std::string remedy;  // how to choose this data instead

  std::string Describe() const { return "the load leaves out " + path + ", because " + reason; }
};

struct RedisFiles {
  bool is_append_only = false;
  std::vector<std::string> paths;  // in the order of the replay
  std::vector<SkippedData> skipped = {};
};

// Returns the files to load, or kInvalidArgument if the user must choose or a file is missing.
// REQUIRES: the folder has data.
Result<RedisFiles> ChooseFiles(FileSystem& fs, const service::Settings& settings,
                               const RedisFolder& folder);

// Returns a line for each data file of the folder, with its size and a checksum of both its ends.
// Each append, save and rewrite of Redis changes a line, but copying the folder does not.
Result<std::vector<std::string>> Fingerprints(FileSystem& fs, const RedisFolder& folder);

}  // namespace beachdb::predecessor
