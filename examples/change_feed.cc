// Keeps a copy of a database up to date: the copy starts from a snapshot, follows the change feed,
// and resumes after a restart. The copy is a database in memory, and the original is in ./harbour.
#include <cstdio>
#include <string>

#include "beachdb/db.h"

namespace {

using beachdb::BatchBuilder;
using beachdb::Change;
using beachdb::ChangeKind;
using beachdb::ChangePosition;
using beachdb::Db;
using beachdb::Result;
using beachdb::Status;

// Copies the current contents, and returns the position from which the feed continues.
Result<ChangePosition> CopySnapshot(Db& db, Db& copy) {
  const beachdb::Snapshot snapshot = db.GetSnapshot();
  Result<ChangePosition> position = db.ChangePositionOf(snapshot);
  if (!position.ok()) return position;
  beachdb::Iterator it = db.NewIterator({.snapshot = &snapshot});
  for (it.SeekToFirst(); it.Valid(); it.Next()) {
    const Status put = copy.PutExpiringMs(it.key(), it.value(), it.expires_at_ms());
    if (!put.ok()) return put.error();
  }
  if (!it.status().ok()) return it.status().error();
  return position;
}

// Applies the batches after `position` until none arrives for 10 ms, and advances `position`.
Status CatchUp(Db& db, Db& copy, ChangePosition& position) {
  auto feed = db.NewChangeFeed(position);
  if (!feed.ok()) return feed.error();
  for (;;) {
    const Result<bool> found = feed->Next(10);
    if (!found.ok()) return found.error();  // After kNotRetained, start again from a snapshot.
    if (!*found) return beachdb::OkStatus();
    BatchBuilder batch;
    for (const Change& change : feed->changes()) {
      if (change.kind == ChangeKind::kDelete) {
        batch.Delete(change.key);
      } else if (change.kind == ChangeKind::kDeleteRange) {
        batch.DeleteRange(change.key, change.value);
      } else {
        batch.PutExpiringMs(change.key, change.value, change.expires_at_ms);
      }
    }
    if (auto written = batch.WriteTo(copy); !written.ok()) return written;
    position = feed->position();
  }
}

Status Mirror() {
  auto copy = Db::OpenInMemory();
  if (!copy.ok()) return copy.error();
  auto db = Db::Open("harbour");
  if (!db.ok()) return db.error();
  if (auto on = db->SetChangeRetention(256u << 20); !on.ok()) return on;
  if (auto put = db->Put("boat/dinghy", "moored"); !put.ok()) return put;
  Result<ChangePosition> position = CopySnapshot(*db, *copy);
  if (!position.ok()) return position.error();

  const Status moved =
      BatchBuilder().Delete("boat/dinghy").Put("boat/ketch", "moored").WriteTo(*db);
  if (!moved.ok()) return moved;
  if (auto closed = db->Close(); !closed.ok()) return closed;
  db = Db::Open("harbour");
  if (!db.ok()) return db.error();
  if (auto followed = CatchUp(*db, *copy, *position); !followed.ok()) return followed;

  const auto boats = copy->EstimateRange("boat/", "boat0");
  if (!boats.ok()) return boats.error();
  std::printf("boats in the copy: %s\n", std::to_string(boats->keys).c_str());
  std::printf("%s", db->GetChangeFeedStats().ToString().c_str());
  return boats->keys == 1 ? db->Close() : beachdb::Error(beachdb::Code::kConflict, "want one boat");
}

}  // namespace

int main() {
  const Status status = Mirror();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
