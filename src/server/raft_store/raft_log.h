// The Raft log on disk, which also serves as the write-ahead log of a member's database.
//
// Thread safety: one thread uses the log. Another thread may call PrepareSpace at any time.
// Errors: after any error other than from Reserve or PrepareSpace, the owner must stop using the
// log, because a failed sync must never be retried.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "cluster/ids.h"
#include "io/environment.h"
#include "raft_store/entry.h"

namespace beachdb::cluster {

struct RaftLogOptions {
  std::uint64_t file_bytes = 8u << 20;  // the usual size of one file
  std::size_t cache_bytes = 16u << 20;  // the memory for the payloads of the newest entries
};

class RaftLog {
 public:
  // Opens the log of `group` in `directory`, or creates an empty one whose base is {0, 0}. It
  // discards a write that a crash has interrupted, and makes everything that it keeps durable.
  // Returns kCorruption, with the file and the offset, if an entry that was synced is damaged.
  static Result<std::unique_ptr<RaftLog>> Open(Environment& environment,
                                               const std::string& directory, GroupId group,
                                               const RaftLogOptions& options = {});
  ~RaftLog();

  LogPosition base() const;          // the position before the first entry
  std::uint64_t last_index() const;  // includes the entries that are not synced yet
  // Returns the highest commit index that any record has stored.
  std::uint64_t commit() const;
  // Returns the term of an entry or of the base, or nullopt for any other index.
  std::optional<std::uint64_t> TermAt(std::uint64_t index) const;
  std::vector<EntryOutline> Outline() const;
  // Returns the size on disk of the entries after `index`.
  std::uint64_t BytesAfter(std::uint64_t index) const;

  // Ensures that `entries` more entries with `bytes` bytes of payload, in addition to those that are
  // already buffered, can be appended and synced without running out of disk space. It usually does
  // no I/O. Returns kNoSpace otherwise, and the log then remains usable.
  Status Reserve(std::size_t entries, std::uint64_t bytes);

  // Buffers the entry, which replaces any entries from its index on. Its record stores `commit`, or
  // the entry's index if that is lower. REQUIRES: base().index < entry.index <= last_index() + 1.
  void Append(LogEntry entry, std::uint64_t commit);

  // Makes the buffered entries durable, normally with one write and one sync, and does nothing if
  // there are none. More than a few MiB are written and synced in pieces, with a call of
  // `between_pieces` after each, so that the owner can send heartbeats.
  Status Sync(const std::function<void()>& between_pieces = [] {});

  // Returns an entry, whether it is synced or not. REQUIRES: base().index < index <= last_index().
  Result<LogEntry> Read(std::uint64_t index);

  // Drops the oldest files whose entries are all at or below `index`, which advances base().
  Status DropThrough(std::uint64_t index);

  // Durably replaces the whole log, including buffered entries, with an empty one that starts after
  // `base`. After a crash, the log is either the old one or the new one.
  Status Reset(LogPosition base);

  // Does the slow work on files that would otherwise delay the log's own thread: it prepares the
  // next file, and deletes dropped files that are not needed for reuse. Calling it is optional.
  Status PrepareSpace();
};

}  // namespace beachdb::cluster
