// Writes sample databases with the real RocksDB, LevelDB and LMDB, for importer_test.sh.
//
//   import_samples FOLDER                         writes every sample into FOLDER
//   import_samples KIND DATABASE COMMAND [ARG...] runs COMMAND while it has DATABASE open
#include <lmdb.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <string>

#include <leveldb/comparator.h>
#include <leveldb/db.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/utilities/db_ttl.h>
#include <rocksdb/utilities/transaction_db.h>

namespace {

void Must(int code) {
  if (code == 0) return;
  std::fprintf(stderr, "import_samples: %s\n", mdb_strerror(code));
  std::abort();
}
template <typename Status>
void Must(const Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "import_samples: %s\n", status.ToString().c_str());
  std::abort();
}

// Writes key1000 to key1199. Each value is its key, followed by 100 zeros.
template <typename Put>
void PutSeries(const Put& put) {
  for (int i = 1000; i < 1200; ++i) {
    const std::string key = "key" + std::to_string(i);
    Must(put(key, key + std::string(100, '0')));
  }
}

template <typename Base, typename Slice>
struct NamedComparator : Base {
  using Base::Base;
  const char* Name() const override { return name; }
  int Compare(const Slice& a, const Slice& b) const override { return b.compare(a); }
  void FindShortestSeparator(std::string*, const Slice&) const override {}
  void FindShortSuccessor(std::string*) const override {}
  const char* name = "app.Descending";
};

// Keeps the newest operand.
struct OwnOperator : rocksdb::MergeOperator {
  const char* Name() const override { return "app.Newest"; }
  bool FullMergeV2(const MergeOperationInput& in, MergeOperationOutput* out) const override {
    out->new_value = in.operand_list.back().ToString();
    return true;
  }
};

template <typename Db = rocksdb::DB>
std::unique_ptr<Db> OpenRocks(const std::string& name, rocksdb::Options options = {}) {
  options.create_if_missing = true;
  std::unique_ptr<Db> db;
  if constexpr (requires { Db::Open(options, name, &db); }) {
    Must(Db::Open(options, name, &db));
  } else {
    Db* opened = nullptr;
    Must(Db::Open(options, name, &opened));
    db.reset(opened);
  }
  return db;
}

rocksdb::Options RocksOptions(const std::string& text) {
  rocksdb::Options options;
  Must(rocksdb::GetOptionsFromString(rocksdb::Options(), text, &options));
  return options;
}

void PutRocksSeries(rocksdb::DB& db) {
  PutSeries(
      [&](const std::string& key, const std::string& value) { return db.Put({}, key, value); });
}

void WriteRocksLayouts() {
  {
    const auto db = OpenRocks("rocks");  // the tables hold stale records, and the WAL the rest
    for (const char* key : {"key1000", "deleted", "range1", "range2"})
      Must(db->Put({}, key, "old"));
    Must(db->Flush({}));
    Must(db->Delete({}, "deleted"));
    Must(db->DeleteRange({}, db->DefaultColumnFamily(), "range", "range9"));
    PutRocksSeries(*db);
  }
  {
    const auto db = OpenRocks("rocks-compressed");  // one table for each linked compression
    std::size_t next = 0;
    const auto kinds = rocksdb::GetSupportedCompressions();
    PutSeries([&](const std::string& key, const std::string& value) {
      if (key.ends_with("0") && next < std::size(kinds)) {
        Must(db->Flush({}));
        std::string name;
        Must(rocksdb::GetStringFromCompressionType(&name, kinds[next++]));
        Must(db->SetOptions({{"compression", name}, {"disable_auto_compactions", "true"}}));
      }
      return db->Put({}, key, value);
    });
    Must(db->Flush({}));
  }
  for (const auto& [name, text] :
       {std::pair{"rocks-blobs", "enable_blob_files=true"},
        {"rocks-reversed", "comparator=rocksdb.ReverseBytewiseComparator"},
        {"rocks-plain", "prefix_extractor=fixed:3;table_factory=PlainTable"}}) {
    const auto db = OpenRocks(name, RocksOptions(text));
    PutRocksSeries(*db);
    Must(db->Flush({}));
  }
  PutRocksSeries(*OpenRocks("rocks-wal-dir", RocksOptions("wal_dir=rocks-wal")));
  const auto db = OpenRocks("rocks-families");
  for (const std::string name : {"users", "users-old", "empty"}) {
    rocksdb::ColumnFamilyHandle* family = nullptr;
    Must(db->CreateColumnFamily({}, name, &family));
    if (name != "empty") Must(db->Put({}, family, "k", name));
    Must(db->DestroyColumnFamilyHandle(family));
  }
}

void WriteRocksFeatures() {
  rocksdb::Options own_operator;
  own_operator.merge_operator = std::make_shared<OwnOperator>();
  const auto merge = [](const char* name, const rocksdb::Options& options,
                        const std::string& operand) {
    auto db = OpenRocks(name, options);
    for (int i = 0; i < 2; ++i) Must(db->Merge({}, "k", operand));
    return db;
  };
  merge("rocks-add", RocksOptions("merge_operator=uint64add"), "!!!!!!!!");
  merge("rocks-append", RocksOptions("merge_operator={id=StringAppendOperator;delimiter=+}"), "a");
  merge("rocks-unmerged", own_operator, "a");
  rocksdb::CompactRangeOptions force;
  force.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  Must(merge("rocks-merged", own_operator, "a")->CompactRange(force, nullptr, nullptr));

  using Comparator = NamedComparator<rocksdb::Comparator, rocksdb::Slice>;
  const Comparator descending;
  Comparator timestamped(8);
  timestamped.name = "leveldb.BytewiseComparator.u64ts";
  rocksdb::Options options;
  options.comparator = &descending;
  PutRocksSeries(*OpenRocks("rocks-comparator", options));
  options.comparator = &timestamped;
  OpenRocks("rocks-timestamps", options);

  const auto wide = OpenRocks("rocks-wide");
  Must(wide->PutEntity({}, wide->DefaultColumnFamily(), "k", {{"", "v"}, {"colour", "red"}}));

  const auto unfit = OpenRocks("rocks-unfit");
  for (const std::size_t size : {0, 1, 65537}) Must(unfit->Put({}, std::string(size, 'k'), "v"));
  Must(unfit->Put({}, "\xff\xff", "v"));

  const auto ttl = OpenRocks<rocksdb::DBWithTTL>("rocks-ttl");
  Must(ttl->Put({}, "fresh", "v"));
  Must(ttl->GetBaseDB()->Put({}, "stale", "vXXXX"));  // "XXXX" is a write time in December 2016
}

// Leaves one committed and one undecided two-phase transaction in the WAL.
void WriteRocksTransactions(const char* name, rocksdb::TxnDBWritePolicy policy) {
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::TransactionDBOptions transaction_options;
  transaction_options.write_policy = policy;
  rocksdb::TransactionDB* opened = nullptr;
  Must(rocksdb::TransactionDB::Open(options, transaction_options, name, &opened));
  const std::unique_ptr<rocksdb::TransactionDB> db(opened);
  for (const std::string key : {"committed", "undecided"}) {
    const std::unique_ptr<rocksdb::Transaction> transaction(db->BeginTransaction({}));
    Must(transaction->SetName(key));
    Must(transaction->Put(key, "v"));
    Must(transaction->Prepare());
    // With the other policies, RocksDB cannot close while a transaction is undecided.
    if (key == "committed" || policy != rocksdb::WRITE_COMMITTED) Must(transaction->Commit());
  }
}

std::unique_ptr<leveldb::DB> OpenLevel(const std::string& name, leveldb::Options options = {}) {
  options.create_if_missing = true;
  leveldb::DB* db = nullptr;
  Must(leveldb::DB::Open(options, name, &db));
  return std::unique_ptr<leveldb::DB>(db);
}

void WriteLevel() {
  const auto db = OpenLevel("level");  // the tables hold stale records, and the WAL the rest
  for (const char* key : {"key1000", "deleted"}) Must(db->Put({}, key, std::string(999, 'x')));
  db->CompactRange(nullptr, nullptr);
  Must(db->Delete({}, "deleted"));
  PutSeries(
      [&](const std::string& key, const std::string& value) { return db->Put({}, key, value); });

  const NamedComparator<leveldb::Comparator, leveldb::Slice> descending;
  leveldb::Options options;
  options.comparator = &descending;
  OpenLevel("level-comparator", options);
}

// An LMDB environment with one write transaction, which the destructor commits.
struct Lmdb {
  explicit Lmdb(const char* name, unsigned flags = 0) {
    if (flags == 0) mkdir(name, 0777);
    Must(mdb_env_create(&environment));
    Must(mdb_env_set_maxdbs(environment, 4));
    Must(mdb_env_open(environment, name, flags, 0666));
    Must(mdb_txn_begin(environment, nullptr, 0, &transaction));
  }
  ~Lmdb() {
    Must(mdb_txn_commit(transaction));
    mdb_env_close(environment);
  }
  Lmdb(const Lmdb&) = delete;

  int Put(const char* name, unsigned flags, std::string key, std::string value) const {
    MDB_dbi database = 0;
    Must(mdb_dbi_open(transaction, name, flags | MDB_CREATE, &database));
    MDB_val key_bytes = {key.size(), key.data()};
    MDB_val value_bytes = {value.size(), value.data()};
    return mdb_put(transaction, database, &key_bytes, &value_bytes, 0);
  }

  MDB_env* environment = nullptr;
  MDB_txn* transaction = nullptr;
};

void WriteLmdb() {
  for (const Lmdb& db : {Lmdb("lmdb"), Lmdb("lmdb-file", MDB_NOSUBDIR)}) {
    PutSeries([&](const std::string& key, const std::string& value) {
      return db.Put(nullptr, 0, key, value);
    });
  }
  const Lmdb named("lmdb-named");
  Must(named.Put("users", 0, "k", "v"));
  Must(named.Put(nullptr, 0, "plain", std::string(48, '0')));  // the size of a database's record
  const Lmdb duplicates("lmdb-duplicates");
  for (const char* value : {"a", "b"}) Must(duplicates.Put("tags", MDB_DUPSORT, "k", value));
  const Lmdb reversed("lmdb-reversed");
  for (const char* key : {"az", "za"}) Must(reversed.Put("names", MDB_REVERSEKEY, key, "v"));
}

// Runs a command, and returns its exit code.
int Run(char** command) {
  const pid_t child = fork();
  if (child == 0) {
    execv(command[0], command);
    _exit(127);
  }
  int status = 0;
  return waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 127;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 3) {
    const std::string kind = argv[1];
    const auto rocks = kind == "rocks" ? OpenRocks(argv[2]) : nullptr;
    const auto level = kind == "level" ? OpenLevel(argv[2]) : nullptr;
    const auto lmdb = kind == "lmdb" ? std::make_unique<Lmdb>(argv[2]) : nullptr;
    return Run(argv + 3);
  }
  if (argc != 2 || chdir(argv[1]) != 0) return 2;
  WriteRocksLayouts();
  WriteRocksFeatures();
  WriteRocksTransactions("rocks-transactions", rocksdb::WRITE_COMMITTED);
  WriteRocksTransactions("rocks-prepared", rocksdb::WRITE_PREPARED);
  WriteLevel();
  WriteLmdb();
  return 0;
}
