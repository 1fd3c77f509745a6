#include "tests/server/search/history.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "search/cells/cell_tree.h"
#include "service/search/check_indexes.h"

namespace beachdb::search_model {
namespace {

using Kind = search::IndexKeys::Kind;

constexpr int kWriters = 2;
constexpr int kWritesPerRound = 20;  // of each writer
constexpr std::size_t kIndexesMax = 4;

// Tells an error or a missing reply from the other replies, including a negative integer.
bool IsError(const std::string& reply) {
  return reply.starts_with('(') ||
         (reply.starts_with('-') && reply.find_first_not_of("-0123456789") != std::string::npos);
}

// Returns whether a random write, or a fault, can explain the error.
bool IsExplainedError(const std::string& reply) {
  constexpr const char* kCauses[] = {"-WRONGTYPE", "-TRYAGAIN", "-UNKNOWN", "-ERR", "-EXECABORT",
                                     "-CROSSSLOT", "-OOM",      "-LOADING", "("};
  return reply.find("damaged") == std::string::npos &&
         std::ranges::any_of(kCauses, [&](const char* cause) { return reply.starts_with(cause); });
}

}  // namespace

History::History(std::uint64_t seed, Topology topology, Counts& counts)
    : ShardedCluster(seed),
      topology_(topology),
      counts_(counts),
      random_(seed),
      // With many keys, a backfill takes several steps. With few, the writes meet each other.
      keys_(WriteGenerator::KeyNames(seed % 2 == 1 ? 160 : 24)) {
  if (random_.OneIn(2)) settings.inline_elements = 128;
  if (topology != Topology::kShards) settings.memory = 8u << 20;
  next_form_ = random_.Uniform(WriteForms().size());
}

void History::Play() {
  RunChecked([this] {
    try {
      PlayRounds();
    } catch (...) {
      StopWriters();  // Their threads must end inside the simulation.
      throw;
    }
  });
}

void History::PlayExpiries() {
  RunChecked([this] {
    StartNodes();
    checker_.ExpectNoFaults();
    Index index;
    do {
      index = Index::Draw(random_, "i", 0);
    } while (index.is_on_json);
    std::ranges::move(std::exchange(index.later_fields, {}), std::back_inserter(index.fields));
    Demand(0, index.CreateCommand());
    for (int round = 0; round < 3 && !testing::Test::HasFailure(); ++round) {
      CreateExpiringHashes();
      Pass(5);
      checker_.CompareThoroughly(index);
      if (CountIndexesWith(Kind::kDue) > 0) ++counts_["masked_expiries"];
    }
  });
}

void History::PlayScores() {
  RunChecked([this] {
    StartNodes();
    checker_.ExpectNoFaults();
    Index index = Index::Draw(random_, "i", 0);
    std::ranges::move(std::exchange(index.later_fields, {}), std::back_inserter(index.fields));
    index.prefixes.clear();
    // Only words have scores, so both texts stay, and one field of each other type.
    const Words omitted = {"t", "n", "g", "v"};
    std::erase_if(index.fields,
                  [&](const Field& field) { return std::ranges::count(omitted, field.name) > 0; });
    Demand(0, index.CreateCommand());
    CreateDocuments(0, 40);  // The time of the oracle is quadratic in the documents.
    for (int round = 0; round < 3 && !testing::Test::HasFailure(); ++round) {
      checker_.CompareScores(index);
      std::vector<Words> writes;
      while (writes.size() < kWritesPerRound) {
        const std::string& form = OneOf(random_, WriteForms());
        if (form.find("EXPIRE") == std::string::npos && form.find("<ms>") == std::string::npos)
          std::ranges::move(generator_.Fill(form), std::back_inserter(writes));
      }
      checker_.Ask(0, writes);
    }
    checker_.CompareScores(index);
  });
}

void History::StartNodes() {
  if (topology_ == Topology::kServer) {
    node(AddNode()).settings.cluster = service::kClusterOff;
    Start(0);
  } else {
    Form(3);
  }
}

void History::PlayRounds() {
  // Some clusters begin with the indexes of release 0.5.0.
  if (topology_ == Topology::kCluster && keys_.size() > 100) {
    for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  }
  StartNodes();
  CreateIndex();
  CreateIndex();
  for (int database = 0; database < kDatabases; ++database) CreateDocuments(database);
  for (const Fault fault : DrawFaults()) {
    PlayRound(fault);
    if (testing::Test::HasFailure()) return;
  }
  DropWithDocuments();
  CompareAll();
  if (topology_ == Topology::kShards) ExpectPurgedIndexes();
  Verify();
}

void History::PlayRound(Fault fault) {
  for (int i = 0; i < kWriters; ++i) writers_.push_back(Spawn([this] { Write(); }));
  Pass(random_.Uniform(10));
  ChangeIndexes();
  if (CountIndexesWith(Kind::kBackfill) > 0) ++counts_["faults_in_backfills"];
  (this->*fault)();
  StopWriters();
  CompareAll();

  const auto database = static_cast<int>(random_.Uniform(kDatabases));
  CompareAfterExpiry(database);
  std::vector<Words> writes;
  while (writes.size() < 8) {
    const std::string& form = OneOf(random_, WriteForms());
    // These commands may name another database, and so another shard.
    if (form.find("<database>") != std::string::npos) continue;
    std::ranges::move(generator_.Fill(form), std::back_inserter(writes));
  }
  checker_.Compare(database, IndexesOf(database), writes);
}

// Stores a new document under most keys.
void History::CreateDocuments(int database, std::size_t keys_max) {
  std::vector<Words> commands;
  for (std::size_t i = 0; i < std::min(keys_.size(), keys_max); ++i) {
    if (random_.OneIn(4)) continue;
    commands.push_back({"DEL", keys_[i]});
    commands.push_back(generator_.Create(i));
  }
  for (const Response& reply : checker_.Ask(database, commands))
    EXPECT_FALSE(reply.failed()) << reply.bytes;
}

// Plays one client, which does not repeat a failed write.
void History::Write() {
  const std::uint64_t port = random_.Uniform(static_cast<std::uint64_t>(size()));
  RespClient client = Connect(static_cast<int>(port), 2 * cluster_test::kSecond);
  if (random_.OneIn(2)) client.Ask("BEACH.DURABILITY BUFFERED");
  for (int i = 0; i < kWritesPerRound; ++i) {
    const std::string& form =
        WriteForms()[random_.OneIn(4) ? random_.Uniform(9) : next_form_++ % WriteForms().size()];
    const bool is_plain = !random_.OneIn(4);
    std::vector<Words> commands = generator_.Fill(form);
    if (!is_plain) commands = Wrapped(std::move(commands));
    commands.insert(commands.begin(), {"SELECT", std::to_string(random_.Uniform(kDatabases))});
    bool has_failed = false;
    for (const Words& command : commands) {
      const std::string reply = client.AskWords(command);
      Note(fmt::format("{:.200} => {:.60}", Shown(command), Shown({reply})));
      has_failed = IsError(reply);
      EXPECT_TRUE(!has_failed || IsExplainedError(reply)) << Shown(command) << ": " << reply;
      if (reply.starts_with('(')) return;
      if (command[0] == "DUMP" && reply.starts_with('"'))
        generator_.dump = reply.substr(1, reply.size() - 2);
    }
    if (is_plain && !has_failed) ++counts_["form " + form];
    ++counts_["writes"];
  }
}

// Puts the commands and a query into a transaction or into scripts, which may fail.
std::vector<Words> History::Wrapped(std::vector<Words> commands) {
  const std::string index = indexes_.empty() ? "absent" : indexes_.rbegin()->first;
  if (random_.OneIn(2)) {
    const std::string script =
        fmt::format("redis.call(unpack(ARGV)) redis.pcall('FT.SEARCH', '{}', '*') {}", index,
                    random_.OneIn(2) ? "error('on purpose')" : "");
    for (Words& command : commands) command.insert(command.begin(), {"EVAL", script, "0"});
    return commands;
  }
  commands.insert(commands.begin(), Words{"MULTI"});
  commands.push_back({"FT.SEARCH", index, "*", "NOCONTENT"});
  commands.push_back(PartsOf(OneOf(random_, {"PING", "PING", "INCRBY n junk", "UNKNOWN"})));
  commands.push_back({"EXEC"});
  return commands;
}

void History::StopWriters() { std::exchange(writers_, {}).clear(); }

// No fault is in force here, so the outcome of each change is known.
void History::ChangeIndexes() {
  if (indexes_.size() < 2) return CreateIndex();
  Index& index = std::next(indexes_.begin(), random_.Uniform(indexes_.size()))->second;
  const int database = index.database;
  if (random_.OneIn(10)) {
    Demand(database, {"FLUSHDB"});
    std::erase_if(indexes_, [&](const auto& one) { return one.second.database == database; });
    ++counts_["flushes"];
    CreateDocuments(database);
  } else if (!index.later_fields.empty() && random_.OneIn(3)) {
    // Only a complete index answers queries during its rebuild.
    const bool keeps_serving =
        !checker_.IsBuilding(index) && node(0).version > cluster::kOldestVersion;
    previous_[index.name] = keeps_serving ? std::optional(index) : std::nullopt;
    index.fields.push_back(index.later_fields.back());
    index.later_fields.pop_back();
    Words command = {"FT.ALTER", index.name, "SCHEMA", "ADD"};
    Append(command, index.fields.back().Definition());
    Demand(database, command);
    ++counts_["alterations"];
    return CompareRebuilds();
  } else if (indexes_.size() == kIndexesMax || random_.OneIn(4)) {
    Demand(database, PartsOf("FT.DROPINDEX " + index.name + (random_.OneIn(4) ? " DD" : "")));
    indexes_.erase(std::string(index.name));
    ++counts_["drops"];
  }
  CreateIndex();
}

void History::CreateIndex() {
  // The names of dropped indexes are used again.
  std::string name = "i";
  while (indexes_.contains(name)) name += 'i';
  const auto database = static_cast<int>(random_.Uniform(kDatabases));
  const Index& index = indexes_[name] = Index::Draw(random_, name, database);
  Demand(database, index.CreateCommand());
}

Response History::Demand(int database, const Words& command) {
  Note(fmt::format("database {}: {}", database, Shown(command)));
  Response reply = checker_.Ask(database, {command})[0];
  if (!reply.failed()) return reply;
  ADD_FAILURE() << Shown(command) << " has failed: " << reply.text << " " << reply.bytes;
  Abandon();
}

std::vector<const Index*> History::IndexesOf(int database) const {
  std::vector<const Index*> indexes;
  for (const auto& [name, index] : indexes_) {
    if (index.database == database) indexes.push_back(&index);
  }
  return indexes;
}

void History::CompareRebuilds() {
  for (const auto& [name, previous] : previous_) {
    if (previous) checker_.CompareDuringRebuild(*previous);
  }
}

void History::CompareAll() {
  CompareRebuilds();
  for (const auto& rebuild : std::exchange(previous_, {}))
    WaitUntil("the rebuild ends", [&] { return !checker_.IsBuilding(indexes_.at(rebuild.first)); });
  for (int database = 0; database < kDatabases; ++database) {
    const std::vector<const Index*> indexes = IndexesOf(database);
    EXPECT_EQ(Demand(database, {"FT._LIST"}).items.size(), indexes.size());
    if (!indexes.empty()) checker_.Compare(database, indexes);
  }
}

// Lets keys and fields expire, and asks before the sweeper is likely to have noticed.
void History::CompareAfterExpiry(int database) {
  if (IndexesOf(database).empty()) return;
  checker_.Ask(database, generator_.Fill("PEXPIRE <key> 2;PEXPIRE <key> 2;HPEXPIRE <hash> 2 FIELDS "
                                         "3 t n x;HPEXPIRE <hash> 2 FIELDS 2 <expiring> v"));
  Pass(5);
  checker_.Compare(database, IndexesOf(database));
  if (CountIndexesWith(Kind::kDue) > 0) ++counts_["masked_expiries"];
}

// Stores some hashes in database 0, of which random fields and keys expire after 2 ms. All values
// are suitable, so a field of any name may expire (see index_model.h).
void History::CreateExpiringHashes() {
  std::vector<Words> commands;
  for (std::size_t i = 0; i < 24; i += 2) {
    const Words drawn = generator_.Create(i);
    commands.push_back({"DEL", keys_[i]});
    for (std::size_t at = 2; at < drawn.size(); at += 2) {
      if (drawn[at + 1] == "junk") continue;
      commands.push_back({"HSET", keys_[i], drawn[at], drawn[at + 1]});
      if (random_.OneIn(2))
        commands.push_back({"HPEXPIRE", keys_[i], "2", "FIELDS", "1", drawn[at]});
    }
    if (random_.OneIn(6)) commands.push_back({"PEXPIRE", keys_[i], "2"});
  }
  for (const Response& reply : checker_.Ask(0, commands))
    EXPECT_FALSE(reply.failed()) << reply.bytes;
}

// Expects that FT.DROPINDEX DD deletes exactly the documents of an index.
// REQUIRES: no client writes, and no backfill is running.
void History::DropWithDocuments() {
  const Index index = std::move(indexes_.extract(indexes_.begin()).mapped());
  Pass(1200);  // Only long TTLs remain.
  Keys expected = checker_.ReadKeys(index.database);
  for (const Document& document : index.DocumentsIn(expected, counts_))
    counts_["dropped_documents"] +=
        expected.hashes.erase(document.key) + expected.json.erase(document.key);
  Demand(index.database, {"FT.DROPINDEX", index.name, "DD"});
  EXPECT_TRUE(checker_.ReadKeys(index.database) == expected) << Shown(index.CreateCommand());
}

// Counts the cells and nodes beyond the first two IDs, which only splits create.
std::uint64_t History::CountSplitCells(const Db& db) {
  types::SnapshotRecords records(db);
  const std::vector<search::Index> indexes = search::ListIndexes(records, std::nullopt).value();
  std::uint64_t count = 0;
  for (const search::Index& index : indexes) {
    const std::optional<search::FieldNumber> field = index.schema.FindField("v");
    if (!field) continue;
    const search::CellTree tree(index.keys, *field, index.schema.fields[*field]);
    const auto last =
        search::CellTree::FindId(records, tree.KeyOf(search::CellTree::Kind::kLastId));
    count += last.value().value_or(2) - 2;
  }
  return count;
}

void History::Verify() {
  for (int i = 0; i < size(); ++i) {
    EXPECT_THAT(node(i).logged, testing::Not(testing::HasSubstr("another program has written")));
    EXPECT_THAT(Ask(i, "BEACH.VERIFY"), testing::Not(testing::ContainsRegex("^[-(]")));
    std::vector<std::shared_ptr<Db>> replicas;
    VisitReplicas(i, [&](service::Shard& shard) { replicas.push_back(shard.db.Current()); });
    for (const auto& db : replicas) {
      const auto problems = service::CheckCollectionsAndIndexes(*db);
      ASSERT_TRUE(problems.ok()) << problems.error().ToString();
      EXPECT_THAT(*problems, testing::IsEmpty()) << "on node " << i;
      ++counts_["verified_replicas"];
      counts_["split_cells"] += CountSplitCells(*db);
    }
  }
}

std::uint64_t History::CountIndexesWith(Kind kind) {
  std::vector<std::shared_ptr<Db>> replicas;
  VisitReplicas(checker_.DrawRunningNode(),
                [&](service::Shard& shard) { replicas.push_back(shard.db.Current()); });
  const search::IndexKeys any(0, 0);
  const std::uint64_t now_ms = world.clock().WallMicros() / 1000;
  std::uint64_t count = 0;
  for (const auto& db : replicas) {
    for (int database = 0; database < kDatabases; ++database) {
      const std::string prefix = search::IndexKeys::PrefixOf(database);
      Iterator at = db->NewIterator(ScanOptions{.fill_cache = false, .prefix = prefix});
      for (at.SeekToFirst(); at.Valid();) {
        // The search skips from one index to the next.
        const std::string index(at.key().substr(0, any.prefix().size()));
        const std::string start = index + static_cast<char>(kind);
        at.Seek(start);
        if (at.Valid() && at.key().starts_with(start) &&
            (kind != Kind::kDue || any.DueOf(at.key())->at_ms <= now_ms))
          ++count;
        at.Seek(search::EndOfPrefix(index));
      }
      EXPECT_TRUE(at.status().ok());
    }
  }
  return count;
}

}  // namespace beachdb::search_model
