// The log in which all replicas of a node make their small writes durable with one common sync.
//
// A replica writes its records to its own Raft log without syncing that, and gives the node log a
// copy. After a crash, the copies restore what its file has lost (see node_log_recovery.h). Each
// process has a new node log. If that cannot take a write, the replica syncs its own file.
//
// Invariants:
//   1. A file durably names the node log before any of its records depends on it.
//   2. The node log keeps a write until its file has been synced.
//   3. The commit index in the node log's records is the last entry that no file needs. Only such
//      entries are dropped, so a missing oldest file is noticed.
//   4. A list of FileEnds has every file that needs an earlier entry. A file can thus prove that it
//      is complete even if those entries are damaged.
//
// Thread safety: thread-safe, but only one thread at a time calls Commit, or uses one Writer.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "raft_store/entry.h"
#include "raft_store/node_log_recovery.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

class RaftLog;

// A replica uses the node log from this cluster version on.
inline constexpr std::uint32_t kNodeLogVersion = 3;

struct NodeLogOptions {
  std::string folder;  // holds the directories of the replicas
  ClusterId cluster = 0;
  std::uint64_t file_bytes = 2u << 20;
  std::function<void()> request_commit = {};  // makes a thread call Commit, and does not block
};

class NodeLog {
 public:
  // One replica's use of the node log, which must outlive it.
  class Writer {
   public:
    // Describes the latest write.
    enum class State : std::uint8_t { kNotStored, kPending, kDurable };

    // `wake` announces a change of state() or is_overdue(). It must not block.
    Writer(NodeLog& log, std::function<void()> wake);
    Writer(const Writer&) = delete;
    Writer& operator=(const Writer&) = delete;
    ~Writer();

    std::uint64_t log_id() const { return log_.id_; }
    // Returns whether the node log exists and has room. The first call has it created.
    bool MayWrite(std::uint64_t bytes);
    // Returns whether the node log takes no writes, because it has failed.
    bool is_paused() const;
    void Write(const SharedWrite& write);
    State state() const { return state_; }
    // Returns whether the replica should sync its file, so that the node log can drop old writes.
    bool is_overdue() const { return is_overdue_; }
    void NoteFileSynced();
    // Makes the node log store lists of FileEnds from now on.
    void ListFileEnds() { log_.lists_file_ends_ = true; }

   private:
    friend class NodeLog;

    NodeLog& log_;
    const std::function<void()> wake_;
    std::atomic<State> state_{State::kNotStored};
    std::atomic<bool> is_overdue_{false};
    // The node log's mutex guards these fields.
    FileEnd end_;                             // of the latest write
    std::uint64_t needs_after_ = UINT64_MAX;  // The file needs no entry up to this index.
    std::uint64_t round_ = 0;                 // the call of Commit that takes the latest write
  };

  NodeLog(Environment& environment, Logger logger, NodeLogOptions options);
  ~NodeLog();

  std::uint64_t id() const { return id_; }
  // Makes all pending writes durable, or refuses them, and wakes their writers.
  void Commit() EXCLUDES(mu_);
  // REQUIRES: this process has opened every replica.
  Status RemoveEarlierLogs() const {
    return RemoveOtherNodeLogs(environment_.file_system(), options_.folder, id_);
  }

 private:
  // Returns the last entry that no file needs.
  std::uint64_t UnneededIndex() const REQUIRES(mu_);
  // Appends the list of FileEnds to `writes`, if it is due.
  void AddFileEnds(std::vector<Payload>& writes) REQUIRES(mu_);
  // Returns false if the files that are still needed leave no room for the writes.
  Result<bool> Store(const std::vector<Payload>& writes, std::uint64_t unneeded_index);
  void FinishRound(std::uint64_t round, bool is_stored) EXCLUDES(mu_);
  void PauseAfter(const Error& cause);

  Environment& environment_;
  const Logger logger_;
  const NodeLogOptions options_;
  const std::uint64_t id_;
  std::atomic<bool> exists_{false};
  std::atomic<bool> lists_file_ends_{false};
  std::atomic<std::uint64_t> paused_until_{0};

  // Only Commit uses these two fields.
  std::unique_ptr<RaftLog> log_;
  bool is_broken_ = false;  // A failed sync must never be retried.

  Mutex mu_;
  std::vector<Writer*> writers_ GUARDED_BY(mu_);
  std::vector<Payload> pending_ GUARDED_BY(mu_);
  std::uint64_t round_ GUARDED_BY(mu_) = 0;
  std::uint64_t last_index_ GUARDED_BY(mu_) = 0;
  // The least `needs_after_` of the writers that have ended without syncing their files.
  std::uint64_t kept_after_ GUARDED_BY(mu_) = UINT64_MAX;
  std::vector<FileEnd> kept_ends_ GUARDED_BY(mu_);    // of those writers
  std::uint64_t unlisted_bytes_ GUARDED_BY(mu_) = 0;  // of the entries since the latest list
};

}  // namespace beachdb::cluster
