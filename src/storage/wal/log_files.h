// The supply of log files: hands out the next one, prepares one ahead, recycles obsolete ones.
//
// A log is handed out only when its name is durable: file synced, then the directory. Numbers rise
// in the order of handing out, so that recovery may read logs by number; a prepared file whose
// number has been overtaken is put back to be recycled under a new one.
//
// A log is made as long as the last ones were needed, and grows when more is written: who writes
// little has small ones.
//
// Thread safety: all of it. A call may wait for another one's disk work.
// Limits: one prepared and at most kReusableMax obsolete files besides those handed out.
// Errors: those of the file system; kNoSpace leaves nothing behind, and the call may be repeated.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/clock.h"
#include "io/file_system.h"
#include "wal/log_writer.h"

namespace beachdb {

class LogFiles {
 public:
  // `new_number` gives a number above every one before, for files of any kind; called under this
  // object's lock. `capacity`: bytes of a file that is full.
  LogFiles(FileSystem& fs, Clock& clock, const Logger& logger, std::string directory,
           const DatabaseId& database, std::uint64_t capacity,
           std::function<std::uint64_t()> new_number);

  // A log with room for at least `capacity_min` bytes (LogWriter::CapacityFor; 0: any), ready to be
  // appended to: the prepared one, else one made on the spot.
  Result<std::unique_ptr<LogWriter>> Next(std::uint64_t capacity_min = 0);
  // So many bytes were used of the last log: the next ones are made for twice as many.
  void Expect(std::uint64_t bytes);
  // How long Next would make one.
  std::uint64_t SizeOfNext(std::uint64_t capacity_min) const {
    return std::max(expected_.load(std::memory_order_relaxed), std::max(kBytesMin, capacity_min));
  }

  // Sets the incompatible features in the header of every log that Next returns from now on.
  void SetFeatures(std::uint32_t features);

  // Makes the log that Next will hand out; nothing to do if it is there. For a background thread.
  Status Prepare();
  bool prepared() const;

  // Takes back a log and closes its file, which is kept to be recycled, or removed if there are
  // enough. The writer may live on (a late Sync or PrewriteAhead does no harm), but must not
  // append. REQUIRES: everything in it is durable in tables, and the MANIFEST's log number is above
  // it.
  void TakeBack(LogWriter& log);

  // Removes every file that is not handed out. For Close.
  void RemoveSpares();

  // The numbers of the files that are kept here, for whoever removes what nobody needs.
  std::vector<std::uint64_t> Spares() const;

  static constexpr std::size_t kReusableMax = 2;
  static constexpr std::uint64_t kBytesMin = 128u << 10;  // of a log when it is made

 private:
  struct Reusable {
    std::uint64_t number;
    ReusableLog log;
  };

  // With a durable name.
  Result<std::unique_ptr<LogWriter>> Make(LogSize size) REQUIRES(mu_);
  Result<std::unique_ptr<LogWriter>> CreateOrRecycle(const FileIdentity& identity, LogSize size)
      REQUIRES(mu_);
  // Keeps it unless it is a giant, or there are enough; false: the caller removes the file.
  bool KeepForReuse(const Reusable& log) EXCLUDES(mu_);
  void Remove(std::uint64_t number) const;
  std::string PathOf(std::uint64_t number) const;

  FileSystem& fs_;
  Clock& clock_;
  const Logger& logger_;
  const std::string directory_;
  const DatabaseId database_;
  const std::uint64_t capacity_;
  const std::function<std::uint64_t()> new_number_;

  std::atomic<std::uint64_t> expected_{kBytesMin};  // bytes that the next log is made with

  mutable Mutex mu_;  // held while files are made: whoever wants one must wait for it anyway
  std::unique_ptr<LogWriter> prepared_ GUARDED_BY(mu_);
  std::uint32_t features_ GUARDED_BY(mu_) = 0;
  std::vector<Reusable> reusable_ GUARDED_BY(mu_);
};

}  // namespace beachdb
