// The checkpoints that clients are downloading with BEACH.DOWNLOAD. Each belongs to one connection,
// and is a subdirectory of the data directory that consists mostly of hard links.
//
// A download ends when its connection closes it, opens another, is closed itself, or reads nothing
// for scan-timeout. It also ends when the disk runs low. Ending only marks it, so that an event
// loop thread can do so. Sweep then removes its files.
//
// Thread safety: thread-safe. The lock is never held during a file operation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb::service {

struct Service;

class Downloads {
 public:
  // A checkpoint keeps replaced tables on the disk, so only this many may exist.
  static constexpr std::size_t kCheckpointsMax = 4;
  static constexpr std::string_view kFolderPrefix = "backup-download-";

  struct FileSize {
    std::string name;
    std::uint64_t bytes = 0;
  };

  explicit Downloads(Service& service) : service_(service) {}

  // Creates a checkpoint of `db` for the connection, in place of its earlier one, and returns the
  // checkpoint's files, sorted by name. Returns TRYAGAIN if kCheckpointsMax exist.
  Result<std::vector<FileSize>> Open(std::uint64_t connection, Db& db) EXCLUDES(mu_);
  // Reads from one of the files that Open has returned, and returns the number of bytes read.
  Result<std::size_t> Read(std::uint64_t connection, std::string_view name, std::uint64_t offset,
                           std::span<char> out) EXCLUDES(mu_);

  // Ends the connection's download, and returns whether it had one. It does not block.
  bool End(std::uint64_t connection) EXCLUDES(mu_);
  // Returns whether Sweep has nothing to do. It does not block.
  bool empty() EXCLUDES(mu_);

  // Ends the downloads that have stalled or whose space the server needs, and calls RemoveEnded.
  void Sweep() EXCLUDES(mu_);
  // Removes the checkpoints that an earlier process has left. A failure is logged.
  void RemoveLeftovers() const;
  // Ends all downloads and removes their checkpoints. REQUIRES: no command is running.
  void RemoveAll() EXCLUDES(mu_);

 private:
  struct Download {
    std::uint64_t connection = 0;
    std::vector<FileSize> files = {};
    std::uint64_t used_at = 0;  // in monotonic nanoseconds
    std::uint64_t free_bytes_min = 0;
    bool is_busy = true;  // true while a thread creates or removes the checkpoint
    bool has_ended = false;
  };

  // Adds a busy download, and returns its folder.
  Result<std::string> Reserve(std::uint64_t connection) EXCLUDES(mu_);
  // Creates the checkpoint, and returns a download with its files and its limit on the free space.
  Result<Download> CreateCheckpoint(Db& db, const std::string& folder) const;
  // Marks the downloads that Sweep must end, and returns the errors that their clients will get.
  std::vector<Error> EndOverdue(const Result<std::uint64_t>& free_bytes) EXCLUDES(mu_);
  // Removes the checkpoints of the ended downloads. A failure is logged.
  void RemoveEnded() EXCLUDES(mu_);
  Result<std::string> PathOf(std::uint64_t connection, std::string_view name) EXCLUDES(mu_);
  bool IsConnected(std::uint64_t connection) const;
  // Returns the start of the names of this process's folders.
  std::string OwnPrefix() const;
  void RemoveFolder(const std::string& folder) const;

  Service& service_;
  Mutex mu_;
  std::uint64_t opened_ GUARDED_BY(mu_) = 0;
  std::map<std::string, Download> by_folder_ GUARDED_BY(mu_);
  // By connection, why the server has taken a checkpoint away. End removes the entry.
  std::map<std::uint64_t, Error> dropped_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
