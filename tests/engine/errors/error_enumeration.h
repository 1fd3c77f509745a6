// Injects an error into every file system call of a workload.
//
// The workload first runs without faults to record its calls. It then runs again for each call and
// each way in which that call can fail. The fault either happens once or lasts until the test heals
// the disk. While it lasts, database operations may fail but must report the failure. No
// acknowledged write may be lost or wrong during the fault, after healing, after reopening, or
// after a power cut at the end.
//
// The simulation is single-threaded, so call k is the same call in every run. The code is not
// thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/value_work.h"

namespace beachdb {

enum class ErrorKind : std::uint8_t {
  kIo,           // EIO; for an open, this also represents EMFILE, ENFILE and EACCES
  kNoSpace,      // ENOSPC when writing, allocating or creating a name
  kShortWrite,   // half of the data is written, and then the write fails with EIO
  kShortFull,    // half of the data is written, and then the write fails with ENOSPC
  kShortRead,    // half of the data is read, as if the file ended there
  kSyncDropped,  // a sync fails with EIO; its pages stay readable but never reach the disk
  kSyncGone,     // like kSyncDropped, but reads return the old data
  // The last two kinds test the operation that directly follows the fault. The power is cut after
  // that operation.
  kLateWrite,  // all data is written, but the call returns EIO; a synced write or load follows
  // A thin-provisioned volume is full. A sync fails with ENOSPC and drops its pages. The database
  // is then reopened while no file can grow.
  kThinSync,
};
inline constexpr std::size_t kErrorKinds = 9;

enum class ErrorSpan : std::uint8_t { kOnce, kLasting };

struct InjectedError {
  std::uint64_t call = 0;
  ErrorKind kind = ErrorKind::kIo;
  ErrorSpan span = ErrorSpan::kOnce;
};

struct ErrorConfig {
  std::uint64_t seed = 1;
  std::size_t steps = 40;
  bool large_values = false;  // if true, the values are large enough for value tables
  // if the workload makes more calls, only this many are sampled
  std::uint64_t calls_max = UINT64_MAX;
  std::size_t failures_max = 5;
  std::optional<InjectedError> only;  // if set, only this fault is run, to replay a failure
};

struct ErrorReport {
  std::uint64_t calls = 0;      // file system calls that the workload makes
  std::uint64_t faults = 0;     // runs with a fault
  std::uint64_t reported = 0;   // runs in which a database operation returned an error
  std::uint64_t read_only = 0;  // runs in which the database became read-only
  std::uint64_t reopened = 0;   // times that the database was reopened and checked
  ValueWork values;             // the work of the runs without a fault
  std::vector<std::string> failures;

  void Add(const ErrorReport& other);
  std::string Line() const;
};

ErrorReport EnumerateErrors(const ErrorConfig& config);

// Configures a replay from the environment variable BEACHDB_FAULT, if it is set. Its format is
// <call>:<kind>:<span>.
void ReadReplay(ErrorConfig& config);

}  // namespace beachdb
