// The LogSource of one Raft group on a node. The Raft loop owns the log, so the source asks it for
// slices (log_slices.h), and decodes and hashes their entries on the caller's thread. LogRetention
// keeps the entries that the archive has not released.
//
// The source holds no database and no file, so a snapshot may replace both at any time.
//
// Thread safety: thread-safe.
// Errors: after Cancel, the functions that need the loop return kShutDown.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "archive/log_source.h"
#include "base/mutex.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class RaftLogSource final : public archive::LogSource {
 public:
  explicit RaftLogSource(const NodeContext& context) : context_(context) {}

  // Ends all current and later waits for the loop. The loop's thread calls this when it ends.
  void Cancel() EXCLUDES(mu_);

  std::optional<archive::SourceIdentity> identity() override EXCLUDES(mu_);
  Status StartNewTimeline() override;
  bool leads() override { return context_.shared.serving.status.Get()->role == Role::kLeader; }
  std::optional<std::uint64_t> seal_position() override;
  std::optional<std::uint64_t> DateMs() override;
  std::uint64_t last_write() override { return context_.shared.sequencer.written_index; }
  Result<archive::Point> Latest() override EXCLUDES(mu_);
  Result<archive::SourceRead> Read(archive::Point after, std::size_t bytes_max) override
      EXCLUDES(mu_);
  void Release(archive::Point point) override { context_.shared.archived_index = point.position; }
  Result<std::uint64_t> Checkpoint(const std::string& directory) override;

 private:
  using SliceRef = std::shared_ptr<const LogSlice>;

  // Asks the loop for a slice, and waits for it.
  Result<SliceRef> Fetch(std::uint64_t first) EXCLUDES(mu_);
  // Works like Fetch, but may return an earlier slice that has the entry `index` and a later one.
  Result<SliceRef> SliceAround(std::uint64_t index) EXCLUDES(mu_);
  // Returns the latest point if it is known without the loop, which may be asleep.
  std::optional<archive::Point> KnownLatest() EXCLUDES(mu_);
  // Reads the identity from the database. A snapshot does not change it.
  Result<archive::SourceIdentity> ReadIdentity() const;
  // Returns how far the cluster's time is ahead of the dates, as last seen by a ready node.
  std::int64_t MeasureLeadMs();

  const NodeContext& context_;
  std::atomic<std::int64_t> lead_ms_{0};
  Mutex mu_;
  CondVar answered_;
  bool cancelled_ GUARDED_BY(mu_) = false;
  // The slice that the latest read has not used up. Each request may wait for a sync of the loop,
  // so short reads could not otherwise keep up with a busy leader.
  SliceRef unfinished_ GUARDED_BY(mu_);
  std::optional<archive::Point> last_read_ GUARDED_BY(mu_);
  std::optional<archive::SourceIdentity> identity_ GUARDED_BY(mu_);
  bool reported_unreadable_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::cluster
