// Finds out which engine wrote a source, and checks that no other process uses or changes it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "importer/files.h"

namespace beachdb::importer {

enum class Kind : std::uint8_t { kRocksDb, kLevelDb, kLmdb };

std::string_view KindName(Kind kind);

// The files of a source. While this object exists, it holds a shared lock that keeps RocksDB and
// LevelDB from opening the source for writing. LMDB has no such lock, so call CheckUnchanged after
// reading. This class never creates or writes a file.
class SourceFiles {
 public:
  // Returns kInvalidArgument if `path` is not a database of a known engine, and kBusy if it is in
  // use.
  static Result<SourceFiles> Claim(const std::string& path);

  Kind kind() const { return kind_; }
  // Returns the directory of the source, or the data file if the source is LMDB.
  const std::string& path() const { return path_; }

  // Returns kBusy if the source is in use now, or if one of its files has changed since Claim.
  Status CheckUnchanged() const;

 private:
  SourceFiles(Kind kind, std::string path, std::string lock_path, Descriptor lock)
      : kind_(kind),
        path_(std::move(path)),
        lock_path_(std::move(lock_path)),
        lock_(std::move(lock)) {}

  Status CheckUnused() const;
  // Returns the name, size and modification time of each file of the source.
  Result<std::string> Describe() const;

  Kind kind_;
  std::string path_;
  std::string lock_path_;
  Descriptor lock_;
  std::string description_;
};

}  // namespace beachdb::importer
