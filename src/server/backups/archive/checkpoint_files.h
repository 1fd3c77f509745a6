// Gives access to the files of a checkpoint, which may be in a directory or on a remote server.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

struct CheckpointFile {
  std::string name;
  std::uint64_t size = 0;
};

// The files never change. An implementation need not be thread-safe, because a BaseUpload calls it
// only on the thread that called Upload. That thread reads each file from its start to its end, in
// ranges of up to 8 MiB. It may first read the beginning of a file, and then skip that file.
class CheckpointFiles {
 public:
  virtual ~CheckpointFiles() = default;

  // Returns the tables, the MANIFEST, CURRENT and IDENTITY, in any order. It is called repeatedly.
  virtual Result<std::vector<CheckpointFile>> List() = 0;
  // Fills all of `out` with the bytes at `offset` of a listed file. The range is within the file.
  virtual Status Read(const std::string& name, std::uint64_t offset, std::span<char> out) = 0;
};

// Reads the checkpoint in a directory. It keeps the file of the latest read open.
class LocalCheckpoint final : public CheckpointFiles {
 public:
  LocalCheckpoint(FileSystem& fs, std::string directory)
      : fs_(fs), directory_(std::move(directory)) {}

  Result<std::vector<CheckpointFile>> List() override;
  Status Read(const std::string& name, std::uint64_t offset, std::span<char> out) override;

 private:
  FileSystem& fs_;
  std::string directory_;
  std::unique_ptr<File> file_;
};

// Holds what IDENTITY and the MANIFEST of a checkpoint say about it.
struct CheckpointSummary {
  struct Table {
    std::uint64_t size = 0;
    std::uint32_t checksum = 0;  // the CRC-32C of the whole file
  };

  std::string database;                 // the UUID
  std::uint64_t last_seqno = 0;         // the position of a standalone server's checkpoint
  std::uint64_t applied_index = 0;      // the position of a cluster's checkpoint
  std::map<std::string, Table> tables;  // by file name
};

// Reads IDENTITY, CURRENT and the MANIFEST. Returns kCorruption if one of them is damaged, or if a
// table of the MANIFEST is missing or has another size.
Result<CheckpointSummary> ReadCheckpointSummary(CheckpointFiles& files);

}  // namespace beachdb::archive
