// Implements beachdb/change_feed.h, and the methods of Db and Engine that belong to it.
#include "beachdb/change_feed.h"

#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "base/home_process.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "engine/engine.h"
#include "engine/feed_reader.h"

namespace beachdb {

std::string ChangePosition::ToString() const { return fmt::format("{:016x}-{}", history, seqno); }

Result<ChangePosition> ChangePosition::FromString(std::string_view text) {
  constexpr std::size_t kHexDigits = 16;
  ChangePosition position;
  if (text.size() > kHexDigits) {
    // A failed conversion is detected below, because the text then differs from its encoding.
    std::from_chars(text.data(), text.data() + kHexDigits, position.history, 16);
    std::from_chars(text.data() + kHexDigits + 1, text.data() + text.size(), position.seqno);
  }
  if (position.ToString() == text) return position;
  return Error(Code::kInvalidArgument,
               "'" + EscapeBytes(text.substr(0, 64)) +
                   "' is not a position of a change feed: expected 16 hexadecimal digits, a "
                   "hyphen and a sequence number");
}

std::string ChangeFeedStats::ToString() const {
  if (retention_bytes == 0) return "change feed: off\n";
  return fmt::format("change feed: {} of {} retained in {} files, seqnos {} to {}, {} open feeds\n",
                     FormatBytes(retained_bytes), FormatBytes(retention_bytes), retained_files,
                     oldest_seqno, latest_seqno, feeds);
}

std::string ChangeFeedStats::ToJson() const {
  return JsonObject()
      .Add("retention_bytes", retention_bytes)
      .Add("retained_bytes", retained_bytes)
      .Add("retained_files", retained_files)
      .Add("oldest_seqno", oldest_seqno)
      .Add("latest_seqno", latest_seqno)
      .Add("feeds", feeds)
      .Text();
}

// ---- ChangeFeed ---------------------------------------------------------------------------------

ChangeFeed::ChangeFeed(std::unique_ptr<FeedReader> reader) : reader_(std::move(reader)) {}
ChangeFeed::ChangeFeed(ChangeFeed&&) noexcept = default;
ChangeFeed& ChangeFeed::operator=(ChangeFeed&& other) noexcept {
  DestroyAtHome(std::exchange(reader_, std::move(other.reader_)));
  return *this;
}
ChangeFeed::~ChangeFeed() { DestroyAtHome(std::move(reader_)); }

Result<bool> ChangeFeed::Next(std::uint64_t timeout_ms) {
  if (reader_ == nullptr) return Error(Code::kInvalidArgument, "the change feed was moved from");
  return reader_->Next(timeout_ms);
}
std::span<const Change> ChangeFeed::changes() const {
  return reader_ != nullptr ? reader_->changes() : std::span<const Change>();
}
ChangePosition ChangeFeed::position() const {
  return reader_ != nullptr ? reader_->position() : ChangePosition();
}
void ChangeFeed::Cancel() {
  if (reader_ != nullptr) reader_->Cancel();
}

// ---- Engine -------------------------------------------------------------------------------------

Status Engine::CheckHasWal() const {
  if (read_only_ != nullptr) {
    return Error(Code::kInvalidArgument,
                 context_.directory +
                     " was opened read-only: use the change feed of the handle that writes to it");
  }
  if (logs_ != nullptr) return OkStatus();
  return Error(Code::kInvalidArgument,
               "the change feed reads the WAL, and a database with LogOwner::kCaller has none: "
               "read the changes from your own log");
}

Status Engine::SetChangeRetention(std::uint64_t bytes) {
  RETURN_IF_ERROR(bytes == 0 ? CheckWritable() : CheckHasWal());
  return context_.retained_logs.SetLimit(bytes, context_.environment.Seed(),
                                         [this] { return SyncWal(); });
}

Status Engine::ReleaseChanges(const ChangePosition& position) {
  RETURN_IF_ERROR(CheckHasWal());
  return context_.retained_logs.Release(position, *logs_);
}

Result<ChangePosition> Engine::ChangePositionAt(Seqno seqno) {
  RETURN_IF_ERROR(CheckHasWal());
  RetainedLogs& logs = context_.retained_logs;
  if (!logs.enabled()) {
    return Error(Code::kInvalidArgument,
                 "the change feed is off: set a retention limit first (Db::SetChangeRetention)");
  }
  if (!logs.IsDurable(seqno)) RETURN_IF_ERROR(SyncWal());
  return logs.PositionAt(seqno);
}

Result<ChangeFeed> Engine::NewChangeFeed(const ChangePosition& after) {
  RETURN_IF_ERROR(CheckHasWal());
  RETURN_IF_ERROR(context_.retained_logs.Check(after));
  return ChangeFeed(std::make_unique<FeedReader>(*this, context_, after));
}

ChangeFeedStats Engine::GetChangeFeedStats() const {
  ChangeFeedStats stats = context_.retained_logs.Stats(context_.snapshots.visible());
  if (stats.retention_bytes > 0) stats.feeds = context_.counters.feeds.load();
  return stats;
}

// ---- Db -----------------------------------------------------------------------------------------

Status Db::SetChangeRetention(std::uint64_t bytes) {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  return engine_->SetChangeRetention(bytes);
}

Status Db::ReleaseChanges(const ChangePosition& position) {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  return engine_->ReleaseChanges(position);
}

Result<ChangePosition> Db::OldestChangePosition() {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  for (;;) {
    const Seqno oldest = engine_->GetChangeFeedStats().oldest_seqno;
    Result<ChangePosition> position = engine_->ChangePositionAt(oldest);
    // A flush may have given up the position in the meantime.
    if (position.ok() || position.error().code() != Code::kNotRetained ||
        engine_->GetChangeFeedStats().oldest_seqno == oldest) {
      return position;
    }
  }
}

Result<ChangePosition> Db::LatestChangePosition() {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  return engine_->ChangePositionAt(engine_->GetChangeFeedStats().latest_seqno);
}

Result<ChangePosition> Db::ChangePositionOf(const Snapshot& snapshot) {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  if (snapshot.engine() != engine_.get()) {
    return Error(Code::kInvalidArgument, "the snapshot does not belong to this database");
  }
  return engine_->ChangePositionAt(snapshot.seqno());
}

Result<ChangeFeed> Db::NewChangeFeed(const ChangePosition& after) {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  return engine_->NewChangeFeed(after);
}

ChangeFeedStats Db::GetChangeFeedStats() const {
  return Engine::IsOpen(engine_.get()) ? engine_->GetChangeFeedStats() : ChangeFeedStats();
}

}  // namespace beachdb
