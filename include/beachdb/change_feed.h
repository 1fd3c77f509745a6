// A change feed reads the committed batches of a database in commit order, starting after a given
// position. Use it to keep an index, a cache or a copy up to date.
//
//   Status kept = db.SetChangeRetention(1u << 30);  // needed once; the setting is stored
//   if (!kept.ok()) return kept;
//   auto feed = db.NewChangeFeed(*db.LatestChangePosition());  // or a position that you saved
//   for (;;) {
//     Result<bool> found = feed->Next(ChangeFeed::kForever);
//     if (!found.ok()) return found.error();
//     for (const Change& change : feed->changes()) use(change.key, change.value);
//     use("position", feed->position().ToString());
//   }
//
// A new consumer takes a snapshot, gets its position with Db::ChangePositionOf, and reads the
// snapshot. A feed from that position then returns exactly the batches that the snapshot lacks.
//
// The feed returns only durable batches, so a crash never takes one back. It syncs the WAL when it
// reaches writes with Durability::kBuffered. It never skips a change. If it cannot continue, it
// returns kNotRetained, and the consumer must start again from a snapshot. That happens if
//  - the changes after the position were deleted to stay within the retention limit;
//  - the next change is not in the WAL, as with a bulk load, an ingestion or LogOwner::kCaller; or
//  - the position belongs to another history, for example because a backup has been restored.
//
// Thread safety: only one thread at a time may use a ChangeFeed, but any thread may call Cancel. A
// database may have any number of feeds.
//
// Lifetime: destroy a ChangeFeed before you close its database, or Db::Close returns kBusy.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

class FeedReader;

// Identifies the point between two batches. A position stays valid when the database is reopened,
// and never refers to other data, not even in a restored backup that reuses the sequence numbers.
struct ChangePosition {
  std::uint64_t history = 0;  // a random number that tells reused sequence numbers apart
  std::uint64_t seqno = 0;    // the sequence number of the last operation before this point

  // Returns the position as at most 37 ASCII characters, such as "9f86d081884c7d65-1042".
  std::string ToString() const;
  // Parses the result of ToString. Returns kInvalidArgument for any other text.
  static Result<ChangePosition> FromString(std::string_view text);

  bool operator==(const ChangePosition&) const = default;
};

enum class ChangeKind : std::uint8_t { kPut, kDelete, kDeleteRange };

// One operation of a batch. Preconditions are not changes, and neither is the expiry of a value.
struct Change {
  ChangeKind kind = ChangeKind::kPut;
  bool marked = false;              // true for a put by WriteBatch::PutMarked
  std::string_view key = {};        // the key, or the inclusive start of the deleted range
  std::string_view value = {};      // the value of a put, or the exclusive end of the deleted range
  std::uint64_t expires_at_ms = 0;  // the expiry time of a put in milliseconds; 0 if it has no TTL
};

// The statistics of the change feed. They are all zero while the retention limit is 0.
struct ChangeFeedStats {
  std::uint64_t retention_bytes = 0;  // the limit that was passed to Db::SetChangeRetention
  std::uint64_t retained_bytes = 0;   // the size of the WAL files that only the feed still needs
  std::uint64_t retained_files = 0;   // the number of those files
  std::uint64_t oldest_seqno = 0;     // the sequence number of the oldest retained position
  std::uint64_t latest_seqno = 0;     // the sequence number of the last committed operation
  std::uint64_t feeds = 0;            // the number of ChangeFeed objects

  // These functions return the fields as a line of human-readable text, and as one JSON object.
  std::string ToString() const;
  std::string ToJson() const;
};

// Reads batches from the change feed. Create one with Db::NewChangeFeed. The class is move-only.
class ChangeFeed {
 public:
  static constexpr std::uint64_t kForever = ~std::uint64_t{0};  // a timeout that never ends

  ChangeFeed(ChangeFeed&&) noexcept;
  ChangeFeed& operator=(ChangeFeed&&) noexcept;
  ChangeFeed(const ChangeFeed&) = delete;
  ChangeFeed& operator=(const ChangeFeed&) = delete;
  ~ChangeFeed();

  // Moves to the next batch and returns true. If there is none yet, waits up to `timeout_ms`
  // milliseconds for one, and returns false if none is committed. The call finds every batch that
  // was acknowledged before it began, even with a timeout of 0. Batches without changes are
  // skipped.
  //
  // Returns kNotRetained as described above, kShutDown after Cancel, and kCorruption or kIoError if
  // the WAL cannot be read or synced. An error loses no batch, so the call may be repeated.
  Result<bool> Next(std::uint64_t timeout_ms = 0);

  // Returns the changes of the current batch in order. The list is empty unless the last call to
  // Next returned true. The list, its keys and its values are valid until the next call to Next.
  std::span<const Change> changes() const;

  // Returns the position after the current batch. Save it to resume with the following batch.
  ChangePosition position() const;

  // Makes a waiting call to Next, and all later calls, return kShutDown. Any thread may call it.
  void Cancel();

 private:
  friend class Engine;
  explicit ChangeFeed(std::unique_ptr<FeedReader> reader);
  std::unique_ptr<FeedReader> reader_;
};

}  // namespace beachdb
