// The C functions of the change feed.
#include <array>
#include <cinttypes>
#include <cstdio>
#include <span>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "c/guard.h"
#include "c/handles.h"

using beachdb::Change;
using beachdb::ChangeFeed;
using beachdb::ChangeKind;
using beachdb::ChangePosition;
using beachdb::CopyText;
using beachdb::Guarded;
using beachdb::OkStatus;
using beachdb::Status;

struct beachdb_change_feed_t {
  ChangeFeed feed;
  mutable std::array<char, 40> position;  // the buffer of beachdb_change_feed_position
};

namespace {

static_assert(BEACHDB_CHANGE_PUT == static_cast<int>(ChangeKind::kPut));
static_assert(BEACHDB_CHANGE_DELETE == static_cast<int>(ChangeKind::kDelete));
static_assert(BEACHDB_CHANGE_DELETE_RANGE == static_cast<int>(ChangeKind::kDeleteRange));
static_assert(BEACHDB_FOREVER == ChangeFeed::kForever);

template <typename Find>
beachdb_error_t* StorePosition(char** position, Find find) {
  *position = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const ChangePosition found, find());
    *position = CopyText(found.ToString());
    return OkStatus();
  });
}

// Returns change i of the current batch, or nullptr if there is none.
const Change* ChangeAt(const beachdb_change_feed_t* feed, size_t i) {
  const std::span<const Change> changes = feed->feed.changes();
  return i < changes.size() ? &changes[i] : nullptr;
}

const char* FieldOf(const Change* change, std::string_view Change::*field, size_t* size) {
  *size = change != nullptr ? (change->*field).size() : 0;
  if (change == nullptr) return nullptr;
  return *size > 0 ? (change->*field).data() : "";
}

}  // namespace

beachdb_error_t* beachdb_set_change_retention(beachdb_t* db, uint64_t bytes) {
  return Guarded([&] { return db->db.SetChangeRetention(bytes); });
}

beachdb_error_t* beachdb_release_changes(beachdb_t* db, const char* position) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const ChangePosition parsed,
                     ChangePosition::FromString(position != nullptr ? position : ""));
    return db->db.ReleaseChanges(parsed);
  });
}

beachdb_error_t* beachdb_oldest_change_position(beachdb_t* db, char** position) {
  return StorePosition(position, [&] { return db->db.OldestChangePosition(); });
}

beachdb_error_t* beachdb_latest_change_position(beachdb_t* db, char** position) {
  return StorePosition(position, [&] { return db->db.LatestChangePosition(); });
}

beachdb_error_t* beachdb_change_position_of(beachdb_t* db, const beachdb_snapshot_t* snapshot,
                                            char** position) {
  return StorePosition(position, [&] { return db->db.ChangePositionOf(snapshot->snapshot); });
}

beachdb_error_t* beachdb_change_feed_stats_to_string(const beachdb_t* db, char** text) {
  *text = nullptr;
  return Guarded([&] {
    *text = CopyText(db->db.GetChangeFeedStats().ToString());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_change_feed_stats_to_json(const beachdb_t* db, char** json) {
  *json = nullptr;
  return Guarded([&] {
    *json = CopyText(db->db.GetChangeFeedStats().ToJson());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_new_change_feed(beachdb_t* db, const char* after,
                                         beachdb_change_feed_t** feed) {
  *feed = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const ChangePosition position,
                     ChangePosition::FromString(after != nullptr ? after : ""));
    ASSIGN_OR_RETURN(ChangeFeed made, db->db.NewChangeFeed(position));
    *feed = new beachdb_change_feed_t{std::move(made), {}};
    return OkStatus();
  });
}

void beachdb_change_feed_free(beachdb_change_feed_t* feed) { delete feed; }

beachdb_error_t* beachdb_change_feed_next(beachdb_change_feed_t* feed, uint64_t timeout_ms,
                                          bool* found) {
  *found = false;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(*found, feed->feed.Next(timeout_ms));
    return OkStatus();
  });
}

void beachdb_change_feed_cancel(beachdb_change_feed_t* feed) { feed->feed.Cancel(); }

// This function cannot report an error, so it avoids the allocation in ChangePosition::ToString.
const char* beachdb_change_feed_position(const beachdb_change_feed_t* feed) {
  const ChangePosition position = feed->feed.position();
  std::snprintf(feed->position.data(), feed->position.size(), "%016" PRIx64 "-%" PRIu64,
                position.history, position.seqno);
  return feed->position.data();
}

uint64_t beachdb_change_feed_seqno(const beachdb_change_feed_t* feed) {
  return feed->feed.position().seqno;
}

size_t beachdb_change_feed_count(const beachdb_change_feed_t* feed) {
  return feed->feed.changes().size();
}

int beachdb_change_feed_kind(const beachdb_change_feed_t* feed, size_t i) {
  const Change* change = ChangeAt(feed, i);
  return change != nullptr ? static_cast<int>(change->kind) : -1;
}

const char* beachdb_change_feed_key(const beachdb_change_feed_t* feed, size_t i, size_t* size) {
  return FieldOf(ChangeAt(feed, i), &Change::key, size);
}

const char* beachdb_change_feed_value(const beachdb_change_feed_t* feed, size_t i, size_t* size) {
  return FieldOf(ChangeAt(feed, i), &Change::value, size);
}

uint64_t beachdb_change_feed_expires_at_ms(const beachdb_change_feed_t* feed, size_t i) {
  const Change* change = ChangeAt(feed, i);
  return change != nullptr ? change->expires_at_ms : 0;
}

bool beachdb_change_feed_marked(const beachdb_change_feed_t* feed, size_t i) {
  const Change* change = ChangeAt(feed, i);
  return change != nullptr && change->marked;
}
