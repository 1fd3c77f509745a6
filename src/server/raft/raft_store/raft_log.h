// The Raft log on disk, which also serves as the write-ahead log of a member's database.
//
// Thread safety: one thread uses the log. Another thread may call PrepareSpace at any time.
// Errors: after any error other than from Reserve, ReserveReset or PrepareSpace, the owner must
// stop using the log, because a failed sync must never be retried.
//
// Invariants (docs/internals/formats/raft-log.md describes the files):
//   1. Records are only appended. A record replaces all entries from its index on.
//   2. A file's records are durable before the next file is started (Rotate).
//   3. A file's header is durable before its name, and its name before its records (StartFile).
//   4. Files leave the log oldest first, each durably before the next (DropThrough).
//   5. The base depends only on durable records, so reopening never changes it (DropThrough).
//   6. A file durably names its successor before that has records, so a missing newest file is
//      noticed (Rotate, Recover).
//   7. A log at rest states how far it is durable, and needs no node log (Settle).
//   8. The file raft.end never states more than is durable (MarkDurable, Settle, Close, Recover).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "io/environment.h"
#include "raft_store/entry.h"
#include "raft_store/log_file_reader.h"
#include "raft_store/log_file_writer.h"
#include "raft_store/log_layout.h"
#include "raft_store/log_outline.h"
#include "raft_store/node_log.h"
#include "raft_store/spare_files.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// A member calls RaftLog::StateEnds from this cluster version on.
inline constexpr std::uint32_t kStatedEndsVersion = 4;

class LogEndFile;  // raft_store/log_end_file.h

struct RaftLogOptions {
  std::uint64_t file_bytes = 8u << 20;  // the usual size of one file
  std::size_t cache_bytes = 16u << 20;  // the memory for the payloads of the newest entries
  std::size_t piece_bytes = 4u << 20;   // the most that Sync writes between two syncs
  std::optional<std::uint64_t> applied_index = {};  // see ReplayRaftLog
};

class RaftLog {
 public:
  // Opens the log of `group` in `directory`, or creates an empty one whose base is {0, 0}. It
  // discards a write that a crash has interrupted, and makes everything that it keeps durable.
  // Returns kCorruption, with the file and the offset, if an entry that was synced is damaged or
  // missing, or if the directory has a vote file but no log.
  static Result<std::unique_ptr<RaftLog>> Open(Environment& environment,
                                               const std::string& directory, GroupId group,
                                               const RaftLogOptions& options = {});
  // Opens a damaged log only for reading. It has the entries up to the first damage, from a file
  // that starts at or before `applied_index`. Returns nullptr if there is no such file.
  static Result<std::unique_ptr<RaftLog>> Salvage(Environment& environment,
                                                  const std::string& directory, GroupId group,
                                                  std::uint64_t applied_index);
  ~RaftLog();

  LogPosition base() const;          // the position before the first entry
  std::uint64_t last_index() const;  // includes the entries that are not synced yet
  // Returns the highest commit index that any record has stored, or the base of the last Reset.
  std::uint64_t commit() const;
  // Returns the term of an entry or of the base, or nullopt for any other index.
  std::optional<std::uint64_t> TermAt(std::uint64_t index) const;
  std::vector<EntryOutline> Outline() const;
  // Returns the size on disk of the entries after `index`.
  std::uint64_t BytesAfter(std::uint64_t index) const;

  // Ensures that `entries` more entries with `bytes` bytes of payload, in addition to those that
  // are already buffered, can be appended and synced without running out of disk space. It usually
  // does no I/O. Returns kNoSpace otherwise, and the log then remains usable. The reservation
  // replaces any earlier one, and lasts until it is used up or the log is reset.
  Status Reserve(std::size_t entries, std::uint64_t bytes);

  // Buffers the entry, which replaces any entries from its index on. Its record stores `commit`, or
  // the entry's index if that is lower. REQUIRES: base().index < entry.index <= last_index() + 1.
  void Append(LogEntry entry, std::uint64_t commit);

  // Makes the buffered entries durable, normally with one write and one sync, and does nothing if
  // there are none. More than a few MiB are written and synced in pieces, with a call of
  // `between_pieces` after each, so that the owner can send heartbeats. That function may read
  // the log, but must not change it.
  Status Sync(const std::function<void()>& between_pieces = [] {});

  // Lets the log share its syncs with the other replicas of its node. `wake` announces a change of
  // awaits_node_log() or is_file_overdue(). The node log must outlive this one.
  void UseNodeLog(NodeLog& node_log, std::function<void()> wake);
  // Passes the buffered entries to the node log if that can take them, and does not block. Sync
  // must be the next call that changes this log.
  Status BeginSync();
  bool awaits_node_log() const { return NodeLogStateIs(NodeLog::Writer::State::kPending); }
  // Returns whether the node log has made the buffered entries durable, so that Sync needs no I/O.
  bool is_durable_in_node_log() const { return NodeLogStateIs(NodeLog::Writer::State::kDurable); }
  // Returns whether the node log waits for a call of SyncFile.
  bool is_file_overdue() const { return node_log_ && node_log_->is_overdue(); }
  // Syncs the entries that are durable only in the node log, so that it can drop them.
  Status SyncFile();

  // Lets the end mark and the file raft.end state how far the log is durable, and the node log list
  // where its files end. REQUIRES: any call of UseNodeLog has come first.
  void StateEnds();
  // Records how far the log is durable, so that later damage is not taken for a torn write. It
  // costs at most two small writes, and no sync. The owner calls it several times per second,
  // but not between BeginSync and Sync.
  Status MarkDurable();
  // Works like MarkDurable, but syncs, and makes the log independent of the node log. The owner
  // calls it when it expects no further entry for a while.
  Status Settle();
  bool is_settled() const;
  // Returns the damage in an earlier node log that has cost this log no entry, if Open found any.
  const Status& node_log_damage() const { return node_log_damage_; }

  // Returns an entry, whether it is synced or not. REQUIRES: base().index < index <= last_index().
  Result<LogEntry> Read(std::uint64_t index);

  // Drops the oldest files whose entries are all at or below `index`, which advances base().
  Status DropThrough(std::uint64_t index);

  // Durably replaces the whole log, including buffered entries, with an empty one that starts after
  // `base`. After a crash, the log is either the old one or the new one.
  Status Reset(LogPosition base);
  // Ensures that a Reset before the next Sync does not run out of disk space, or returns kNoSpace.
  Status ReserveReset() { return ReserveFile(0); }

  // Does the slow work on files that would otherwise delay the log's own thread: it prepares the
  // next file, deletes dropped files that are not needed for reuse, and syncs raft.end. Calling it
  // is optional. If it is called at all, it should be called about once a second, also while the
  // log is idle.
  Status PrepareSpace();

 private:
  struct Unsynced {
    LogEntry entry;
    std::uint64_t commit = 0;
  };

  RaftLog(Environment& environment, std::string directory, GroupId group,
          const RaftLogOptions& options);

  Status Recover();
  // Returns the index of the last entry that is durable and that no buffered entry replaces.
  std::uint64_t stable_index() const;
  // Returns the offset for the end mark.
  std::uint64_t stated_end() const { return states_ends_ ? writer_->tail().synced : 0; }
  Status WriteEndFile();
  // Reserves a spare file that can hold `bytes` of records.
  Status ReserveFile(std::uint64_t bytes);
  // Makes the reserved file the newest file. The caller sets the fields that describe the log.
  Status StartFile(RaftFileHeader header);
  Status Rotate();
  // Starts the next file unless a record of `bytes` belongs in the current one.
  Status MakeSpaceFor(std::uint64_t bytes, const std::function<void()>& between_pieces);
  // Passes the buffered entries to the writer.
  Status WriteUnsynced(const std::function<void()>& between_pieces);
  bool NodeLogStateIs(NodeLog::Writer::State state) const {
    return has_begun_sync_ && node_log_->state() == state;
  }
  // Leaves the files as a clean stop does.
  Status Close();
  // Moves the buffered entries, which are now durable, to the cache.
  void CacheSynced();
  void TrimCache();
  Result<Payload> ReadPayload(std::uint64_t index);

  Environment& environment_;
  const std::string directory_;
  const GroupId group_;
  const RaftLogOptions options_;
  SpareFiles spares_;
  const std::unique_ptr<LogEndFile> end_file_;
  LogOutline outline_;                     // of the records that have been passed to a writer
  std::unique_ptr<LogFileWriter> writer_;  // is null after Salvage
  std::optional<LogFileReader> reader_;    // the file that Read used last
  bool intact_ = false;                    // The log is open, and no write has failed.
  std::optional<NodeLog::Writer> node_log_;
  Status node_log_damage_;
  bool states_ends_ = false;
  bool has_begun_sync_ = false;  // The file and the node log have the buffered entries.

  std::vector<Unsynced> unsynced_;    // consecutive entries, which hide those of outline_
  std::uint64_t unsynced_bytes_ = 0;  // the size of their records
  std::uint64_t unsynced_commit_ = 0;
  std::uint64_t reserved_bytes_ = 0;  // the part of the reservation that is not written yet

  std::deque<Payload> cache_;  // the payloads of the newest durable entries
  std::uint64_t cache_last_index_ = 0;
  std::size_t cached_bytes_ = 0;
};

}  // namespace beachdb::cluster
