// Reads a checkpoint of the server that --connect names, with BEACH.DOWNLOAD and BEACH.PIECE.
//
// Thread safety: none. Lifetime: the connection must outlive this object. The checkpoint is lost
// if the client reconnects, and all later reads then fail with kIoError.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "archive/checkpoint_files.h"
#include "beachdb/client.h"

namespace beachdb::tools {

class ServerCheckpoint final : public archive::CheckpointFiles {
 public:
  explicit ServerCheckpoint(Client& client) : client_(client) {}
  ~ServerCheckpoint() override;  // Releases the checkpoint, unless ReportSaved has done so.
  ServerCheckpoint(const ServerCheckpoint&) = delete;
  ServerCheckpoint& operator=(const ServerCheckpoint&) = delete;

  // Makes the server create the checkpoint. Returns kNotSupported if the server is too old.
  Status Open();
  // Returns the server's time after it has made the checkpoint, in milliseconds since 1970.
  std::uint64_t time_ms() const { return time_ms_; }

  Result<std::vector<archive::CheckpointFile>> List() override { return files_; }
  Status Read(const std::string& name, std::uint64_t offset, std::span<char> out) override;

  // Releases the checkpoint, and lets the server count the backup in its metrics.
  Status ReportSaved();

 private:
  // Sends the requests for the first pieces of a range together, and returns their replies.
  std::vector<Answer> RequestPieces(const std::string& name, std::uint64_t offset,
                                    std::size_t bytes, std::size_t piece_bytes);
  // Sends a form of BEACH.RELEASE once, without the retries of Client::Call.
  Answer Release(const Client::Words& words);

  Client& client_;
  bool is_open_ = false;
  std::uint64_t time_ms_ = 0;
  std::vector<archive::CheckpointFile> files_;
};

}  // namespace beachdb::tools
