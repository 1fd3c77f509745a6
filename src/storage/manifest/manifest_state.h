// The state that results from replaying a MANIFEST: the live tables and a few counters.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "beachdb/result.h"
#include "manifest/version.h"
#include "manifest/version_builder.h"
#include "manifest/version_edit.h"

namespace beachdb {

struct ManifestState {
  VersionRef version = std::make_shared<const Version>();
  std::uint64_t log_number = 0;
  Seqno last_seqno = 0;
  std::uint64_t durable_index = 0;
  std::uint32_t features = 0;  // incompatible feature bits of the file header; never cleared
  // The flushed WAL files that may still exist, or nullptr if the MANIFEST has no such list.
  std::shared_ptr<const FlushedLogs> flushed_logs = nullptr;
  // This field is nullptr until a release from 0.6.0 on has used a WAL file.
  std::shared_ptr<const RequiredLogs> required_logs = nullptr;
  // The number of edits in this MANIFEST and its predecessors, plus 1. The count begins anew after
  // a release up to 0.5.0 has opened the database.
  std::uint64_t edit_count = 0;
  ClockRecord clock = {};
};

// Applies edits to a ManifestState. This class checks each edit both before the edit is written and
// when recovery reads it back. The database therefore never writes an edit that recovery would
// reject.
//
// Thread safety: not thread-safe.
// Errors: returns kCorruption if an edit contradicts the state. After an error, discard the
// builder. An edit is rejected if, for example, it does one of the following:
//  - It decreases a counter.
//  - It adds a table that is already live, or removes a table that is not live.
//  - It adds a table whose file number or seqnos exceed the counters.
//  - It makes a level violate the invariants in version.h.
class StateBuilder {
 public:
  StateBuilder() { numbers_.version = nullptr; }
  StateBuilder(const ManifestState& base, std::uint64_t next_file_number);

  Status Apply(const VersionEdit& edit);

  const Version& version() const { return version_.version(); }
  std::uint64_t next_file_number() const { return next_file_number_; }
  std::uint64_t durable_index() const { return numbers_.durable_index; }
  // Returns the resulting state and consumes the builder. The state shares the version of the base
  // if the edits have only changed the required WAL files or the clock.
  ManifestState Finish() &&;

 private:
  Status ApplyNumbers(const VersionEdit& edit);
  void ApplyFlushedLogs(const VersionEdit& edit);
  Status CheckAgainstNumbers(const FileMetadata& file) const;

  VersionBuilder version_;
  // Holds the counters. Its `version` is that of the base until an edit concerns the tables or the
  // log number, and nullptr afterwards.
  ManifestState numbers_;
  std::optional<FlushedLogs> flushed_logs_;  // replaces the list of numbers_ if it is set
  std::uint64_t next_file_number_ = 1;
};

}  // namespace beachdb
