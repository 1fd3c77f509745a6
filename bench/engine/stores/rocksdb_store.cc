// Adapts RocksDB to the benchmark's Store interface. It is configured as its tuning guide
// recommends for data that fits in the cache.
#include "bench/engine/stores/store.h"

#if BEACHDB_BENCH_ROCKSDB

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/statistics.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/optimistic_transaction_db.h>
#include <rocksdb/utilities/transaction.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>

#include "base/try.h"

namespace beachdb::bench {
namespace {

rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

Status Ours(const rocksdb::Status& status) {
  if (status.ok()) return {};
  return Error(Code::kIoError, "rocksdb: " + status.ToString());
}

class RocksDbSession final : public Session {
 public:
  RocksDbSession(rocksdb::DB& db, const StoreConfig& config) : db_(db) {
    write_.sync = config.ack == Ack::kSynced;
    // If the build supports it, MultiGet then reads its cache misses in parallel.
    read_.async_io = config.direct_reads;
  }

  Status Put(std::string_view key, std::string_view value) override {
    return Ours(db_.Put(write_, ToSlice(key), ToSlice(value)));
  }

  Status PutBatch(std::span<const Record> records) override {
    batch_.Clear();
    for (const Record& record : records) {
      if (auto s = batch_.Put(ToSlice(record.key), ToSlice(record.value)); !s.ok()) return Ours(s);
    }
    return Ours(db_.Write(write_, &batch_));
  }

  Status Delete(std::string_view key) override { return Ours(db_.Delete(write_, ToSlice(key))); }
  Status DeleteRange(std::string_view from, std::string_view to) override {
    return Ours(db_.DeleteRange(write_, db_.DefaultColumnFamily(), ToSlice(from), ToSlice(to)));
  }

  Result<bool> Get(std::string_view key, RecordChecker& checker) override {
    pinned_[0].Reset();
    const rocksdb::Status status =
        db_.Get(read_, db_.DefaultColumnFamily(), ToSlice(key), pinned_.data());
    if (status.IsNotFound()) return false;
    if (!status.ok()) return Ours(status).error();
    checker.Answer(key, ToView(pinned_[0]));
    return true;
  }

  Result<std::size_t> MultiGet(std::span<const std::string_view> keys,
                               RecordChecker& checker) override {
    std::size_t found = 0;
    while (!keys.empty()) {
      const std::size_t n = std::min(keys.size(), pinned_.size());
      for (std::size_t i = 0; i < n; ++i) {
        slices_[i] = ToSlice(keys[i]);
        pinned_[i].Reset();
      }
      db_.MultiGet(read_, db_.DefaultColumnFamily(), n, slices_.data(), pinned_.data(),
                   statuses_.data());
      for (std::size_t i = 0; i < n; ++i) {
        if (statuses_[i].IsNotFound()) continue;
        if (!statuses_[i].ok()) return Ours(statuses_[i]).error();
        checker.Answer(keys[i], ToView(pinned_[i]));
        ++found;
      }
      keys = keys.subspan(n);
    }
    return found;
  }

  Status Walk(std::string_view start, std::uint64_t limit, Direction direction,
              RecordChecker& checker) override {
    const std::unique_ptr<rocksdb::Iterator> it(db_.NewIterator(read_));
    if (direction == Direction::kForward) {
      start.empty() ? it->SeekToFirst() : it->Seek(ToSlice(start));
      for (; limit > 0 && it->Valid(); --limit) {
        checker.Visit(ToView(it->key()), ToView(it->value()));
        if (limit > 1) it->Next();
      }
    } else {
      start.empty() ? it->SeekToLast() : it->SeekForPrev(ToSlice(start));
      for (; limit > 0 && it->Valid(); --limit) {
        checker.Visit(ToView(it->key()), ToView(it->value()));
        if (limit > 1) it->Prev();
      }
    }
    return Ours(it->status());
  }

  // Reuses one transaction object. It takes no snapshot, because GetForUpdate alone makes point
  // reads serializable.
  Status Transfer(std::string_view from, std::string_view to, std::uint64_t amount) override {
    auto& db = static_cast<rocksdb::OptimisticTransactionDB&>(db_);
    for (;;) {
      txn_.reset(db.BeginTransaction(write_, {}, txn_.release()));
      ASSIGN_OR_RETURN(const std::uint64_t source, GetBalance(from));
      ASSIGN_OR_RETURN(const std::uint64_t target, GetBalance(to));
      RETURN_IF_ERROR(Ours(txn_->Put(ToSlice(from), EncodeBalance(source - amount))));
      RETURN_IF_ERROR(Ours(txn_->Put(ToSlice(to), EncodeBalance(target + amount))));
      const rocksdb::Status status = txn_->Commit();
      if (!status.IsBusy() && !status.IsTryAgain()) return Ours(status);
    }
  }

  // The operator uint64add stores a counter in the same format as a balance.
  Status Add(std::string_view key, std::uint64_t amount) override {
    return Ours(db_.Merge(write_, ToSlice(key), EncodeBalance(amount)));
  }

  Result<std::uint64_t> GetCounter(std::string_view key) override {
    const rocksdb::Status status = db_.Get(read_, ToSlice(key), &number_);
    if (status.IsNotFound()) return std::uint64_t{0};
    RETURN_IF_ERROR(Ours(status));
    return DecodeBalance(number_);
  }

  Status Append(std::string_view key, std::string_view suffix) override {
    return Ours(db_.Merge(write_, ToSlice(key), ToSlice(suffix)));
  }

 private:
  Result<std::uint64_t> GetBalance(std::string_view key) {
    RETURN_IF_ERROR(Ours(txn_->GetForUpdate(read_, ToSlice(key), &number_)));
    return DecodeBalance(number_);
  }

  rocksdb::DB& db_;
  std::unique_ptr<rocksdb::Transaction> txn_;
  std::string number_;
  rocksdb::WriteOptions write_;
  rocksdb::ReadOptions read_;
  rocksdb::WriteBatch batch_;
  std::array<rocksdb::Slice, 32> slices_;
  std::array<rocksdb::PinnableSlice, 32> pinned_;
  std::array<rocksdb::Status, 32> statuses_;
};

// Represents each keyspace as a column family.
class RocksDbKeyspaces final : public KeyspaceSet {
 public:
  RocksDbKeyspaces(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                   const StoreConfig& config)
      : db_(db), families_(families.begin(), families.end()) {
    write_.sync = config.ack == Ack::kSynced;
  }

  Status Put(std::size_t keyspace, std::string_view key, std::string_view value) override {
    return Ours(db_.Put(write_, families_[keyspace].get(), ToSlice(key), ToSlice(value)));
  }

  Result<bool> Get(std::size_t keyspace, std::string_view key, RecordChecker& checker) override {
    pinned_.Reset();
    const auto status = db_.Get(read_, families_[keyspace].get(), ToSlice(key), &pinned_);
    if (status.IsNotFound()) return false;
    RETURN_IF_ERROR(Ours(status));
    checker.Answer(key, ToView(pinned_));
    return true;
  }

  // Uses a range delete. Dropping and recreating the column family would sync the MANIFEST.
  Status Clear(std::size_t keyspace) override {
    return Ours(db_.DeleteRange(write_, families_[keyspace].get(), "", after_all_keys_));
  }

 private:
  rocksdb::DB& db_;
  std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>> families_;
  const std::string after_all_keys_ = std::string(kKeyBytes + 1, '\xff');
  rocksdb::WriteOptions write_;
  rocksdb::ReadOptions read_;
  rocksdb::PinnableSlice pinned_;
};

enum class Layout : std::uint8_t { kPlain, kBlobFiles, kPartitioned };

constexpr std::uint64_t kMinBlobBytes = 2048;

rocksdb::Options MakeOptions(const StoreConfig& config, Layout layout) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.write_buffer_size = config.write_buffer_bytes;
  options.max_write_buffer_number = 4;
  options.max_background_jobs = config.background_jobs;
  options.compression =
      config.packing == Packing::kLz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
  options.level_compaction_dynamic_level_bytes = true;
  options.max_bytes_for_level_base = 4 * config.write_buffer_bytes;
  options.target_file_size_base = 32u << 20;
  // A secondary instance follows the end of the WAL, and a recycled file has old records there.
  options.recycle_log_file_num = config.feature == Feature::kLiveReader ? 0 : 4;
  options.max_open_files = -1;
  options.avoid_unnecessary_blocking_io = true;
  options.use_direct_reads = config.direct_reads;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;

  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(config.cache_bytes);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(config.bloom_bits, false));
  table.format_version = 5;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  table.data_block_hash_table_util_ratio = 0.75;
  if (layout == Layout::kBlobFiles) {
    options.enable_blob_files = true;
    options.min_blob_size = kMinBlobBytes;
    options.blob_compression_type = options.compression;
    options.enable_blob_garbage_collection = true;
    options.blob_compaction_readahead_size = 2u << 20;
    options.blob_cache = table.block_cache;
  }
  if (layout == Layout::kPartitioned) {
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;
    table.cache_index_and_filter_blocks = true;
    table.cache_index_and_filter_blocks_with_high_priority = true;
    table.pin_top_level_index_and_filter = true;
    table.pin_l0_filter_and_index_blocks_in_cache = true;
  }
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

// Opens a secondary instance. Like OpenDb, it works with both kinds of pointer.
template <typename Db>
rocksdb::Status OpenSecondary(const rocksdb::Options& options, const std::string& directory,
                              std::unique_ptr<Db>* db) {
  const std::string own = directory + "/secondary";
  if constexpr (requires { Db::OpenAsSecondary(options, directory, own, db); }) {
    return Db::OpenAsSecondary(options, directory, own, db);
  } else {
    Db* bare = nullptr;
    rocksdb::Status status = Db::OpenAsSecondary(options, directory, own, &bare);
    db->reset(bare);
    return status;
  }
}

class RocksDbStore final : public Store {
 public:
  RocksDbStore(std::unique_ptr<rocksdb::DB> db, const StoreConfig& config)
      : db_(std::move(db)), config_(config) {}

  std::unique_ptr<Session> NewSession() override {
    return std::make_unique<RocksDbSession>(*db_, config_);
  }

  bool Busy() override {
    for (const char* property : {"rocksdb.num-running-compactions", "rocksdb.num-running-flushes",
                                 "rocksdb.compaction-pending", "rocksdb.mem-table-flush-pending"}) {
      std::uint64_t value = 0;
      if (db_->GetIntProperty(property, &value) && value != 0) return true;
    }
    return false;
  }

  Status Sync() override { return Ours(db_->SyncWAL()); }

  // Writes table files of the configured size, and moves them into the bottom level.
  Status LoadSorted(std::uint64_t count, const SortedRecords& record) override {
    const rocksdb::Options options = db_->GetOptions();
    std::vector<std::string> files;
    for (std::uint64_t i = 0; i < count;) {
      files.push_back(fmt::format("{}/load-{}", db_->GetName(), files.size()));
      rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), options);
      RETURN_IF_ERROR(Ours(writer.Open(files.back())));
      while (i < count && writer.FileSize() < options.target_file_size_base) {
        const Record next = record(i++);
        RETURN_IF_ERROR(Ours(writer.Put(ToSlice(next.key), ToSlice(next.value))));
      }
      RETURN_IF_ERROR(Ours(writer.Finish()));
    }
    rocksdb::IngestExternalFileOptions ingest;
    ingest.move_files = true;
    return Ours(db_->IngestExternalFile(files, ingest));
  }

  Status Compact() override { return Ours(db_->CompactRange({}, nullptr, nullptr)); }
  Status Close() override { return Ours(db_->Close()); }

  Result<std::unique_ptr<Store>> OpenReader(const std::string& directory) override {
    rocksdb::Options options = MakeOptions(config_, Layout::kPlain);
    options.info_log_level = rocksdb::WARN_LEVEL;  // Otherwise every refresh writes to the log.
    options.max_file_opening_threads = 1;          // Otherwise every refresh starts 15 threads.
    std::unique_ptr<rocksdb::DB> reader;
    RETURN_IF_ERROR(Ours(OpenSecondary(options, directory, &reader)));
    return std::unique_ptr<Store>(std::make_unique<RocksDbStore>(std::move(reader), config_));
  }
  Status Refresh() override { return Ours(db_->TryCatchUpWithPrimary()); }

  Result<std::unique_ptr<KeyspaceSet>> CreateKeyspaces(std::size_t count) override {
    std::vector<std::string> names(count);
    for (std::size_t i = 0; i < count; ++i) names[i] = fmt::format("keyspace{}", i);
    std::vector<rocksdb::ColumnFamilyHandle*> families;
    const rocksdb::Status status = db_->CreateColumnFamilies(db_->GetOptions(), names, &families);
    // The set owns the handles, also those that a failed call has created.
    auto keyspaces = std::make_unique<RocksDbKeyspaces>(*db_, families, config_);
    RETURN_IF_ERROR(Ours(status));
    return std::unique_ptr<KeyspaceSet>(std::move(keyspaces));
  }

 private:
  std::unique_ptr<rocksdb::DB> db_;
  StoreConfig config_;
};

// Opens the database. RocksDB 11 returns a smart pointer, and earlier versions return a raw one.
// This is a template so that only the call that exists in the installed version is compiled.
template <typename Db>
rocksdb::Status OpenDb(const rocksdb::Options& options, const std::string& directory,
                       std::unique_ptr<Db>* db) {
  if constexpr (requires { Db::Open(options, directory, db); }) {
    return Db::Open(options, directory, db);
  } else {
    Db* bare = nullptr;
    rocksdb::Status status = Db::Open(options, directory, &bare);
    db->reset(bare);
    return status;
  }
}

// Selects one of RocksDB's own merge operators if the feature needs one. The operator for appends
// joins all operands in one pass, whereas "stringappend" copies the value for each of them.
Status SetMergeOperator(Feature feature, rocksdb::Options& options) {
  if (feature != Feature::kAdd && feature != Feature::kAppend) return {};
  const char* name = feature == Feature::kAdd ? "uint64add" : "id=stringappendtest;delimiter=";
  return Ours(rocksdb::MergeOperator::CreateFromString(rocksdb::ConfigOptions(), name,
                                                       &options.merge_operator));
}

template <Layout kLayout>
Result<std::unique_ptr<Store>> Open(const std::string& directory, const StoreConfig& config) {
  rocksdb::Options options = MakeOptions(config, kLayout);
  RETURN_IF_ERROR(SetMergeOperator(config.feature, options));
  std::unique_ptr<rocksdb::DB> db;
  if (config.feature == Feature::kTransactions) {
    std::unique_ptr<rocksdb::OptimisticTransactionDB> optimistic;
    RETURN_IF_ERROR(Ours(OpenDb(options, directory, &optimistic)));
    db = std::move(optimistic);
  } else {
    RETURN_IF_ERROR(Ours(OpenDb(options, directory, &db)));
  }
  return std::unique_ptr<Store>(std::make_unique<RocksDbStore>(std::move(db), config));
}

std::string Describe(const StoreConfig& config) {
  return fmt::format(
      "leveled, dynamic level sizes, L1 {} MiB, tables 32 MiB, block hash index, format 5, "
      "4 write buffers, 4 recycled logs, {} background jobs, checksums verified",
      4 * config.write_buffer_bytes >> 20, config.background_jobs);
}

}  // namespace

std::optional<Engine> RocksDbEngine() {
  return Engine{
      .name = "rocksdb",
      .version =
          fmt::format("{} ({})", rocksdb::GetRocksVersionAsString(), BEACHDB_BENCH_ROCKSDB_BUILD),
      .unsynced_writes =
          "survive the death of the process; the end of the log may go in a power cut",
      .describe = Describe,
      .open = Open<Layout::kPlain>,
      .can_read_directly = true,
      .has_features = true,
  };
}

std::optional<Engine> RocksDbBlobEngine() {
  std::optional<Engine> engine = RocksDbEngine();
  engine->name = "rocksdb-blob";
  engine->open = Open<Layout::kBlobFiles>;
  engine->describe = [](const StoreConfig& config) {
    return fmt::format(
        "{}, values from {} bytes in blob files with garbage collection, one cache for blocks and "
        "blobs",
        Describe(config), kMinBlobBytes);
  };
  return engine;
}

std::optional<Engine> RocksDbPartitionedEngine() {
  std::optional<Engine> engine = RocksDbEngine();
  engine->name = "rocksdb-partitioned";
  engine->open = Open<Layout::kPartitioned>;
  engine->describe = [](const StoreConfig& config) {
    return Describe(config) + ", partitioned indexes and filters in the cache, top level pinned";
  };
  return engine;
}

}  // namespace beachdb::bench

#else

namespace beachdb::bench {

std::optional<Engine> RocksDbEngine() { return std::nullopt; }
std::optional<Engine> RocksDbBlobEngine() { return std::nullopt; }
std::optional<Engine> RocksDbPartitionedEngine() { return std::nullopt; }

}  // namespace beachdb::bench

#endif
