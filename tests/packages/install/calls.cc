// Contains API calls in the forms that users write. The file is compiled outside the source tree
// with -Wall -Wextra -Werror, to check that no form causes a warning or an ambiguous overload. It
// is never run.
#include <string>
#include <string_view>
#include <vector>

#include <beachdb/backup.h>
#include <beachdb/db.h>

using beachdb::Db;
using beachdb::IteratorOptions;
using beachdb::ReadOptions;
using beachdb::ScanOrder;
using beachdb::Snapshot;

// Sets some options with designated initializers, and leaves the others at their defaults.
void SomeOptions(Db& db, const Snapshot& snapshot) {
  static_cast<void>(Db::Open("shells", {.create_if_missing = false}));
  static_cast<void>(Db::Open("shells", {.memory_budget = 64u << 20, .compaction_threads = 2}));
  static_cast<void>(db.Put("conch", "spiral", {.durability = beachdb::Durability::kBuffered}));
  static_cast<void>(db.Write({}, {.applied_index = 7}));
  static_cast<void>(db.Get("conch", {.snapshot = &snapshot}));
  static_cast<void>(db.Verify({.depth = beachdb::VerifyDepth::kTree}));
  static_cast<void>(beachdb::TableFileBuilder::Create("a.sst", {.block_size = 1024}));
  static_cast<void>(beachdb::CreateBackup(db, "backups", {.progress = {}}));
}

void Lists(Db& db, const std::string& path, const std::vector<std::string_view>& keys) {
  static_cast<void>(db.Ingest({"a.sst", "b.sst"}));
  static_cast<void>(db.Ingest({path}, beachdb::IngestMode::kMove));
  static_cast<void>(db.Ingest(std::vector<std::string>{path}));
  static_cast<void>(db.MultiGet({"conch", path}));
  static_cast<void>(db.MultiGet(keys, {.fill_cache = false}));
  static_cast<void>(db.MultiGet({keys.data(), 2}));
}

// Combines snapshots, bounds and prefixes in the options of a scan.
void Scans(const Db& db, const Snapshot& snapshot, const std::string& text, bool fill_cache) {
  static_cast<void>(db.NewIterator());
  static_cast<void>(db.NewIterator({}));
  static_cast<void>(db.NewIterator({.prefix = "co"}));
  static_cast<void>(db.NewIterator({.prefix = text}));
  static_cast<void>(db.NewIterator({.snapshot = &snapshot}));
  static_cast<void>(db.NewIterator({.snapshot = &snapshot, .prefix = "co"}));
  static_cast<void>(db.NewIterator({.snapshot = &snapshot, .lower = "a", .upper = "b"}));
  static_cast<void>(db.NewIterator({.fill_cache = false, .prefix = "co"}));
  static_cast<void>(
      db.NewIterator({.snapshot = &snapshot, .fill_cache = fill_cache, .upper = text}));
  static_cast<void>(db.ExplainScan());
  static_cast<void>(db.ExplainScan({.prefix = "co"}, ScanOrder::kReverse, 10));
  static_cast<void>(db.ExplainScan({.snapshot = &snapshot, .prefix = "co"}));
}

// Uses the forms that the first release required, where the ReadOptions fields needed their own
// braces.
void ScansAsTheyWere(const Db& db, const Snapshot& snapshot, const ReadOptions& read) {
  static_cast<void>(db.NewIterator({{.snapshot = &snapshot}}));
  static_cast<void>(db.NewIterator({{.fill_cache = false}}));
  static_cast<void>(db.NewIterator({{.snapshot = &snapshot, .fill_cache = false}, "a", "b", ""}));
  static_cast<void>(db.NewIterator({{&snapshot}, "a", "b", ""}));
  static_cast<void>(db.NewIterator({{}, {}, "b", {}}));
  static_cast<void>(db.NewIterator({read, "a", "b", "c"}));
  IteratorOptions options;
  options.snapshot = &snapshot;
  options.prefix = "co";
  static_cast<ReadOptions&>(options) = read;
  static_cast<void>(db.NewIterator(options));
  static_cast<void>(db.Get("conch", options));
  static_cast<void>(db.ExplainScan(options, ScanOrder::kForward, 5));
  static_cast<void>(db.ExplainScan({{}, "x", {}, {}}));
}
