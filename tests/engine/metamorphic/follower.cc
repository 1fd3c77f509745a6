#include "tests/engine/metamorphic/follower.h"

#include "tests/engine/metamorphic/outside_tables.h"

namespace beachdb::metamorphic {

void Follower::Write(const WriteBatch& batch, const WriteOptions& options, const Status& outcome) {
  Live();
  const Status written = db_.Write(
      batch, {.durability = Durability::kBuffered, .applied_index = options.applied_index});
  if (written.ok() == outcome.ok()) return;
  comparison_.Fail("a replica says \"" + written.ToString() + "\", the database has said \"" +
                   outcome.ToString() + '"');
}

void Follower::Load(const std::map<std::string, std::string>& entries, std::uint64_t tables) {
  const auto paths = MakeTables(entries, tables, path_ + ".load" + std::to_string(loads_++) + '.',
                                {.environment = options_.environment});
  if (!paths.ok()) return comparison_.Fail("making tables: " + paths.error().ToString());
  comparison_.Ok(db_.Ingest(*paths, IngestMode::kMove), "ingesting into a replica");
}

// Flushes and compacts the replica at random, independently of the original database.
void Follower::Live() {
  if (random_.OneIn(10)) comparison_.Ok(db_.Flush(), "flushing a replica");
  if (random_.OneIn(20)) comparison_.Ok(db_.CompactRange(), "compacting a replica");
}

void Follower::End(const Model& model) {
  const Model::Entries want = model.Scan(model.seqno(), {}, {}, {});
  std::size_t at = 0;
  {
    Iterator it = db_.NewIterator();
    for (it.SeekToFirst(); it.Valid() && at < want.size(); it.Next(), ++at) {
      if (it.key() != want[at].first || it.value() != want[at].second) break;
    }
    if (comparison_.Ok(it.status(), "reading a replica") && (it.Valid() || at < want.size())) {
      comparison_.Fail("a replica differs at its record " + std::to_string(at));
    }
  }
  comparison_.Ok(db_.Close(), "closing a replica");
}

}  // namespace beachdb::metamorphic
