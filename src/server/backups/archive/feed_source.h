// The LogSource of a standalone server. It reads the change feed of the database, and takes the
// time of each batch from its time stamp (server_base/time_stamp.h).
//
// The feed cannot tell whether a position that it has given up belonged to its own history. The
// source therefore remembers the positions that it has seen in the feed. It calls only those
// kNotRetained, so a copy of the directory never appends a gap to the timeline of the original.
//
// If the limit is too low for a single WAL file, every flush loses the latest batches. After such
// a loss, CheckSpaceAfterLoss fails until the limit allows two files. The margin keeps the
// usual changes of the free space from causing further gaps.
//
// Thread safety: thread-safe, but only one thread at a time may call Maintain.
// Lifetime: the database must be open, and cannot be closed while the source exists.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "archive/log_source.h"
#include "archive/timeline_file.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "io/environment.h"
#include "server_base/served_db.h"

namespace beachdb::archive {

class FeedSource final : public LogSource {
 public:
  // `directory` is the data directory. The references must outlive the source.
  FeedSource(const ServedDb& served, std::string directory, Environment& environment,
             const Logger& logger)
      : served_(served),
        db_(served.Current()),
        directory_(std::move(directory)),
        environment_(environment),
        logger_(logger) {}

  // Sets the retention limit of the feed from `buffer_bytes` and from the free space beyond
  // `reserve_bytes` (see UnarchivedBytesMax), which is the size of two WAL files. The source has no
  // identity until a call has stored the timeline and has turned the feed on. Call it several times
  // per second, also after an error.
  Status Maintain(std::uint64_t buffer_bytes, std::uint64_t reserve_bytes) EXCLUDES(mu_);

  std::optional<SourceIdentity> identity() override EXCLUDES(mu_);
  Status StartNewTimeline() override EXCLUDES(mu_);
  bool leads() override { return true; }
  std::uint64_t last_write() override { return db_->GetSnapshot().seqno(); }
  Result<Point> Latest() override EXCLUDES(mu_);
  Result<SourceRead> Read(Point after, std::size_t bytes_max) override EXCLUDES(feed_mu_, mu_);
  void Release(Point point) override EXCLUDES(mu_);
  Status CheckSpaceAfterLoss() override EXCLUDES(mu_);
  std::optional<std::uint64_t> space_bytes() override EXCLUDES(mu_);
  Result<std::uint64_t> Checkpoint(const std::string& directory) override;

 private:
  Result<TimelineHome> FindHome() const;
  // Returns the stored timeline, or stores and returns a new one.
  Result<SourceIdentity> EstablishTimeline();
  Result<std::uint64_t> StoreNewTimeline(const TimelineHome& home);
  Status LimitRetention(std::uint64_t buffer_bytes, std::uint64_t reserve_bytes) EXCLUDES(mu_);
  // Reads on from `read.last`, and keeps what it has read if an error occurs.
  Status ReadFeed(std::size_t bytes_max, SourceRead& read) REQUIRES(feed_mu_) EXCLUDES(mu_);
  void NoteOwn(Point point) EXCLUDES(mu_);
  bool IsOwn(Point point) EXCLUDES(mu_);

  const ServedDb& served_;
  const std::shared_ptr<Db> db_;
  const std::string directory_;
  std::shared_ptr<FileSystem> view_;  // follows a rename of the directory; is set before identity_
  Environment& environment_;
  const Logger& logger_;

  // A new feed must search a WAL file for its position, so the latest one stays open.
  Mutex feed_mu_;
  std::optional<ChangeFeed> feed_ GUARDED_BY(feed_mu_);

  std::atomic<std::uint64_t> durable_position_{0};  // a recent result of Latest

  Mutex mu_;  // It is never held during I/O.
  std::optional<SourceIdentity> identity_ GUARDED_BY(mu_);
  // The highest position of each history that this process has seen in the feed.
  std::map<std::uint64_t, std::uint64_t> own_positions_ GUARDED_BY(mu_);
  bool release_fails_ GUARDED_BY(mu_) = false;
  // While the disk has no space for two WAL files, this is the free space that they need.
  std::optional<std::uint64_t> free_bytes_needed_ GUARDED_BY(mu_);
  bool awaits_space_ GUARDED_BY(mu_) = false;
  std::optional<std::uint64_t> space_bytes_ GUARDED_BY(mu_);
};

// Turns the change feed off and removes TIMELINE, if a FeedSource has used the directory before.
Status RetireFeedSource(const ServedDb& served, const std::string& directory);

}  // namespace beachdb::archive
