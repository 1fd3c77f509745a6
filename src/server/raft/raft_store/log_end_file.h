// The file raft.end, which says how far the Raft log in raft/ has been durable. It is outside that
// folder, so it remains when the newest log file is overwritten or replaced with an older copy.
//
// The file is only a lower bound. It states a place in the log's files, and that place never moves
// back, because replacing entries and installing a snapshot both append. An outdated, torn or
// missing file therefore proves less, but never refuses an intact log.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "io/environment.h"
#include "raft_store/log_replay.h"

namespace beachdb::cluster {

// In this header, `directory` is the folder of the log.
inline std::string LogEndPath(const std::string& directory) { return directory + ".end"; }

// Returns kCorruption, with the log file and the remedy, if the log that ends at `tail` is shorter
// than the file says.
Status CheckLogReachesEnd(FileSystem& fs, const std::string& directory, const LogTail& tail);

// Removes the file durably. That must happen before another log takes the place of its own.
Status RemoveLogEnd(FileSystem& fs, const std::string& directory);

// Thread safety: one thread uses the object, and another one may call FlushIfDue at any time.
// Errors: a full disk is no error, because the file may lag behind the log.
class LogEndFile {
 public:
  LogEndFile(Environment& environment, const std::string& directory)
      : environment_(environment), path_(LogEndPath(directory)) {}

  // States the durable part of `tail`, without a sync. Does nothing if that is unchanged.
  Status Write(const LogTail& tail);
  // Makes the latest Write durable.
  Status Flush();
  // Works like Flush, but at most once in five seconds.
  Status FlushIfDue();
  bool IsFlushedAt(const LogTail& tail) const { return States(tail) && !needs_flush_; }

 private:
  bool States(const LogTail& tail) const {
    return number_ == tail.header.number && offset_ == tail.synced;
  }

  Environment& environment_;
  const std::string path_;
  std::unique_ptr<File> file_;  // is set once, before needs_flush_
  std::uint64_t number_ = 0;
  std::uint64_t offset_ = 0;
  std::atomic<bool> needs_flush_ = false;
  std::atomic<bool> is_new_ = false;  // The name of the file is not durable yet.
  std::uint64_t due_nanos_ = 0;       // belongs to the thread that calls FlushIfDue
};

}  // namespace beachdb::cluster
