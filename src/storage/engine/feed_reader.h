// FeedReader is the implementation behind ChangeFeed. It asks RetainedLogs which WAL file holds the
// next batch, makes that batch durable if necessary, and decodes it.
//
// Thread safety: only Cancel is thread-safe.
// Lifetime: the engine cannot be closed while a reader exists.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "beachdb/change_feed.h"
#include "beachdb/db.h"
#include "beachdb/result.h"
#include "tree/engine_context.h"
#include "wal/log_cursor.h"
#include "wal/log_format.h"

namespace beachdb {

class FeedReader {
 public:
  FeedReader(Engine& engine, EngineContext& context, const ChangePosition& after);
  ~FeedReader();

  bool IsHere() const { return context_.home.IsHere(); }

  // These functions implement the ChangeFeed methods with the same names.
  Result<bool> Next(std::uint64_t timeout_ms);
  std::span<const Change> changes() const { return current_; }
  const ChangePosition& position() const { return position_; }
  void Cancel();

 private:
  // Syncs the WAL. A sync blocks the writers, so the function first leaves them time in proportion
  // to the previous sync, unless `deadline_nanos` comes earlier.
  Status Sync(std::uint64_t deadline_nanos);
  // Decodes the batch after position_ into changes_, and advances position_.
  Status Read(const LogExtent& log);

  Engine& engine_;
  EngineContext& context_;
  ChangePosition position_;
  std::unique_ptr<LogCursor> cursor_;  // stands at position_, or is nullptr
  std::vector<Change> changes_;        // points into the buffer of cursor_
  std::span<const Change> current_;    // changes_, or nothing if the last call found no batch
  std::uint64_t next_sync_nanos_ = 0;
  std::atomic<bool> cancelled_{false};
};

// Checks CHANGE_FEED and every batch of the retained WAL files, and adds the outcome to `report`.
Status CheckRetainedLogs(EngineContext& context, VerifyReport& report);

}  // namespace beachdb
