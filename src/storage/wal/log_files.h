// Manages the supply of WAL files. It hands out the next log, prepares one in advance, and recycles
// obsolete ones.
//
// A log is handed out only after its name is durable, which means that the file and then the
// directory have been synced. Logs are handed out in increasing order of file number, so that
// recovery can read them in that order. To keep this order, the prepared log is never used once a
// log with a higher number has been handed out. Its file is recycled under a new number instead.
//
// The initial size of a log depends on how much of the previous log was used, and the file grows as
// it fills. A database with few writes therefore has small logs.
//
// Thread safety: thread-safe. A call may have to wait for another call's disk I/O.
// Limits: keeps one prepared file and at most kReusableMax obsolete files, in addition to the logs
// that were handed out.
// Errors: returns the file system's errors. After kNoSpace, no file is left behind and the call can
// be retried.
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
  // `new_number` allocates the file number of each new log, and is called with this object's lock
  // held. Each number that it returns must be higher than those of all earlier files of any type.
  // `capacity` is the size of a full log in bytes.
  LogFiles(FileSystem& fs, Clock& clock, const Logger& logger, std::string directory,
           const DatabaseId& database, std::uint64_t capacity,
           std::function<std::uint64_t()> new_number);

  // Returns a WAL file that is ready for appends and has a capacity of at least `capacity_min`
  // bytes (see LogWriter::CapacityFor). Pass 0 if any capacity will do. If Prepare has already
  // created a large enough file, Next returns that file. Otherwise Next creates or recycles a file
  // now.
  Result<std::unique_ptr<LogWriter>> Next(std::uint64_t capacity_min = 0);
  // Reports that the previous WAL file used `bytes` bytes. New WAL files are then created with
  // twice that size, but never larger than the capacity that was passed to the constructor.
  void Expect(std::uint64_t bytes);
  // Returns the initial size in bytes of the file that Next(capacity_min) would create if it were
  // called now.
  std::uint64_t SizeOfNext(std::uint64_t capacity_min) const {
    return std::max(expected_.load(std::memory_order_relaxed), std::max(kBytesMin, capacity_min));
  }

  // Sets the incompatible feature bits (FileHeader::incompatible_features) for the header of every
  // WAL file that Next returns from now on.
  void SetFeatures(std::uint32_t features);

  // Creates the next log file in advance, so that Next can return it without waiting for I/O. Does
  // nothing if a prepared log already exists. A background thread calls this function.
  Status Prepare();
  // Returns the number of the prepared log, or 0 if there is none.
  std::uint64_t prepared_number() const;
  bool prepared() const { return prepared_number() != 0; }

  // Closes the file of an obsolete WAL. The file is kept for recycling, or removed if enough files
  // are already kept. The LogWriter object may continue to exist, and later calls to its Sync or
  // PrewriteAhead are harmless, but the caller must not append to it.
  // REQUIRES: all of the log's records are durable in tables, and the MANIFEST marks the log as
  // obsolete (its log_number is higher than this log's number).
  void TakeBack(LogWriter& log);
  // Works like TakeBack, for the closed and synced log `number` that the change feed has retained.
  void TakeBackRetained(std::uint64_t number);

  // Removes the prepared file and the files kept for recycling. Call it when the database closes.
  void RemoveSpares();

  // Returns the file numbers of the log that was prepared in advance and of the obsolete logs that
  // are kept for recycling.
  std::vector<std::uint64_t> Spares() const;

  static constexpr std::size_t kReusableMax = 2;
  static constexpr std::uint64_t kBytesMin = 128u << 10;  // minimum initial size of a log

 private:
  struct Reusable {
    std::uint64_t number;
    ReusableLog log;
  };

  // Creates or recycles a log, and syncs the directory so that its name is durable.
  Result<std::unique_ptr<LogWriter>> Make(LogSize size) REQUIRES(mu_);
  Result<std::unique_ptr<LogWriter>> CreateOrRecycle(const FileIdentity& identity, LogSize size)
      REQUIRES(mu_);
  // Keeps the obsolete WAL file `log` for recycling and returns true. Returns false instead if the
  // file is too large or enough files are already kept, and the caller must then remove the file.
  bool KeepForReuse(const Reusable& log) EXCLUDES(mu_);
  // Closes and removes a log that was prepared but never used. `unused` may be null.
  void Discard(std::unique_ptr<LogWriter> unused) const;
  void Remove(std::uint64_t number) const;
  std::string PathOf(std::uint64_t number) const;

  FileSystem& fs_;
  Clock& clock_;
  const Logger& logger_;
  const std::string directory_;
  const DatabaseId database_;
  const std::uint64_t capacity_;
  const std::function<std::uint64_t()> new_number_;

  std::atomic<std::uint64_t> expected_{kBytesMin};  // initial size of the next log, in bytes

  // Guards the fields below. The mutex is also held during the I/O that creates or recycles a WAL
  // file. That causes no extra delay, because another thread that needs a WAL file would have to
  // wait for the same I/O anyway.
  mutable Mutex mu_;
  std::unique_ptr<LogWriter> prepared_ GUARDED_BY(mu_);
  std::uint32_t features_ GUARDED_BY(mu_) = 0;
  std::vector<Reusable> reusable_ GUARDED_BY(mu_);
};

}  // namespace beachdb
