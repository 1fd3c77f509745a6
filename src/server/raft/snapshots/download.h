// Copies the files of a sender's checkpoint into a folder, and makes their contents durable.
//
// A piece that the folder already holds is not sent again if its checksum equals the sender's. The
// folder may therefore hold anything: an interrupted download, the tables of an earlier checkpoint,
// or whatever a power cut has left. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "peers/channel.h"
#include "server_base/ids.h"
#include "snapshots/transfer.h"

namespace beachdb::cluster {

class Download {
 public:
  using OnProgress = std::function<void(std::uint64_t bytes_done, std::uint64_t bytes)>;

  Download(FileSystem& fs, std::string path, OnProgress on_progress)
      : fs_(fs), path_(std::move(path)), on_progress_(std::move(on_progress)) {}

  // Makes the folder a copy of a checkpoint whose applied index is at least `index_min`.
  Status Run(Channel& channel, std::uint64_t index_min);

  // Removes the folder if it exists.
  Status Discard();

  const std::string& path() const { return path_; }

 private:
  struct Piece {
    std::shared_ptr<File> file;
    TransferRequest request;
  };

  Status RequestListing(Channel& channel, std::uint64_t index_min);
  // Removes the files that cannot be used, and checks that the rest of the snapshot fits.
  Status PrepareFolder();
  Status CopyFiles(Channel& channel);
  Result<Piece> RequestPiece(Channel& channel, std::shared_ptr<File> file, std::size_t number,
                             std::uint64_t offset);
  Status ReceivePiece(Channel& channel, const Piece& piece);
  // Removes `file` if `outcome` is an error, because its cached pages may then never be written.
  Status RemoveUnlessOk(const File& file, const Status& outcome);

  FileSystem& fs_;
  const std::string path_;
  const OnProgress on_progress_;

  SnapshotListing listing_;
  // The sender's node, process and checkpoint. While they stay the same, the first `files_done_`
  // files of the listing are complete and synced, and a resumed download skips them.
  std::tuple<NodeId, std::uint64_t, std::uint64_t> source_;
  std::size_t files_done_ = 0;

  std::vector<std::uint64_t> held_bytes_;  // for each listed file, the size of the local copy
  std::uint64_t bytes_ = 0;
  std::uint64_t bytes_done_ = 0;
  std::uint64_t unsynced_bytes_ = 0;
};

}  // namespace beachdb::cluster
