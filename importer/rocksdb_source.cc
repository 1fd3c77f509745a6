// Reads a RocksDB database in RocksDB's read-only mode, which replays the WAL in memory.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/version.h>

#include "base/coding.h"
#include "base/try.h"
#include "importer/files.h"
#include "importer/rocksdb_options_file.h"
#include "importer/source.h"

namespace beachdb::importer {
namespace {

constexpr const char* kExportRemedy =
    "make your application export the records, and use `beach load`";

bool Mentions(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

// Replaces a merge operator that only the application has. A scan then fails at the first unmerged
// operand, so a column family without such operands can still be imported.
class MissingMergeOperator final : public rocksdb::MergeOperator {
 public:
  const char* Name() const override { return "MissingMergeOperator"; }
  bool FullMergeV2(const MergeOperationInput& input, MergeOperationOutput* /*out*/) const override {
    failed_key_ = Quoted(input.key.ToStringView());
    return false;
  }

  // Returns the quoted key of the latest merge, or an empty string if there has been none.
  const std::string& failed_key() const { return failed_key_; }

 private:
  mutable std::string failed_key_;
};

// Older versions open into a plain pointer, and newer versions into a unique_ptr.
template <typename Db, typename... Arguments>
rocksdb::Status OpenRocksDbReadOnly(std::unique_ptr<Db>& db, const Arguments&... arguments) {
  if constexpr (requires { Db::OpenForReadOnly(arguments..., &db); }) {
    return Db::OpenForReadOnly(arguments..., &db);
  } else {
    Db* opened = nullptr;
    rocksdb::Status status = Db::OpenForReadOnly(arguments..., &opened);
    db.reset(opened);
    return status;
  }
}

class RocksDbSource final : public Source {
 public:
  RocksDbSource(const Settings& settings, RocksDbOptionsFile file)
      : settings_(settings), file_(std::move(file)) {}
  ~RocksDbSource() override {
    for (rocksdb::ColumnFamilyHandle* handle : handles_) delete handle;
  }
  RocksDbSource(const RocksDbSource&) = delete;
  RocksDbSource& operator=(const RocksDbSource&) = delete;

  Status Open() {
    constexpr int kOpenTablesMax = 256;  // bounds the memory of the indexes
    if (file_.empty()) {
      Say("the source has no OPTIONS file: pass --ttl if it is a TTL database, and --wal-dir if "
          "its WAL is stored elsewhere");
    }
    rocksdb::DBOptions options;
    options.max_open_files = kOpenTablesMax;
    // The default mode silently drops everything after a damaged record.
    options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
    options.allow_2pc = true;  // replays the committed two-phase transactions in the WAL
    if (file_.Get("DBOptions", "allow_2pc") == "true") {
      Say("the source allows two-phase transactions: any that are only prepared are left out");
    }
    ASSIGN_OR_RETURN(options.wal_dir, FindWal());
    RETURN_IF_ERROR(Check(rocksdb::DB::ListColumnFamilies(options, settings_.source, &names_)));

    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const std::string& name : names_) {
      const bool wanted = settings_.keyspace.value_or(name) == name;
      if (!wanted && name != rocksdb::kDefaultColumnFamilyName) continue;  // RocksDB requires it
      if (wanted) RETURN_IF_ERROR(CheckFilters(name));
      ASSIGN_OR_RETURN(const auto family_options, FamilyOptions(name));
      families.emplace_back(name, family_options);
    }
    return Check(OpenRocksDbReadOnly(db_, options, settings_.source, families, &handles_));
  }

  std::vector<std::string> Keyspaces() const override { return names_; }

  Status Scan(const std::string& keyspace, const Visitor& visit) override {
    const auto handle = std::find_if(handles_.begin(), handles_.end(),
                                     [&](const auto* open) { return open->GetName() == keyspace; });
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.total_order_seek = true;
    const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(options, *handle));
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      ASSIGN_OR_RETURN(const Record record, RecordAt(*it));
      ASSIGN_OR_RETURN(const bool more, visit(record));
      if (!more) break;
    }
    if (it->status().ok() || missing_operator_->failed_key().empty()) return Check(it->status());
    return Error(Code::kNotSupported,
                 "the key " + missing_operator_->failed_key() + " in " + Quoted(keyspace) +
                     " needs your application's merge operator: make the application run " +
                     "CompactRange with BottommostLevelCompaction::kForce, and import again");
  }

 private:
  // Converts a status, and adds the most likely remedy.
  Status Check(const rocksdb::Status& status) const {
    if (status.ok()) return OkStatus();
    const std::string text = "RocksDB: " + status.ToString();
    if (Mentions(text, "comparator"))
      return Error(Code::kNotSupported, text + "; " + kExportRemedy);
    if (Mentions(text, "txn tag")) {
      return Error(Code::kNotSupported,
                   text + "; make your application finish its transactions and flush");
    }
    const std::string writer = file_.Get("Version", "rocksdb_version");
    char* end = nullptr;
    const long major = std::strtol(writer.c_str(), &end, 10);
    const long minor = *end == '.' ? std::strtol(end + 1, nullptr, 10) : 0;
    const bool newer = major > ROCKSDB_MAJOR || (major == ROCKSDB_MAJOR && minor > ROCKSDB_MINOR);
    if (status.IsNotSupported() || (newer && !status.IsIOError())) {
      return Error(Code::kNotSupported,
                   text + "; RocksDB " + (writer.empty() ? "of an unknown version" : writer) +
                       " wrote the source, and the importer has " +
                       rocksdb::GetRocksVersionAsString() +
                       ": build it with the source's RocksDB (make import ENGINES=folder)");
    }
    if (!status.IsCorruption()) return Error(Code::kIoError, text);
    return Error(Code::kCorruption, text + "; restore a backup, or run `ldb repair` on a copy");
  }

  // Returns the directory of the WAL. The path in the OPTIONS file is not followed, because in a
  // copy of a database it leads to the WAL of the original.
  Result<std::string> FindWal() const {
    const std::string directory = settings_.wal_directory.value_or(settings_.source);
    ASSIGN_OR_RETURN(const auto names, ListSorted(directory));
    const std::string configured = file_.Get("DBOptions", "wal_dir");
    if (settings_.wal_directory.has_value() || configured.empty() ||
        std::any_of(names.begin(), names.end(),
                    [](const std::string& name) { return name.ends_with(".log"); })) {
      return directory;
    }
    return Error(Code::kInvalidArgument, "the source keeps its WAL in " + configured +
                                             ": name that directory, or your " +
                                             "copy of it, with --wal-dir");
  }

  // Checks the compaction filters, which reveal a TTL database.
  Status CheckFilters(const std::string& family) const {
    const std::string filters = file_.GetOfFamily(family, "compaction_filter") +
                                file_.GetOfFamily(family, "compaction_filter_factory");
    if (filters.empty() || settings_.ttl_s.has_value()) return OkStatus();
    if (Mentions(filters, "TtlCompactionFilter") || Mentions(filters, "Delete By TTL")) {
      return Error(Code::kInvalidArgument,
                   "the source is a TTL database, whose values end with their write time: pass " +
                       std::string("--ttl with your application's TTL in seconds, or 0 for none"));
    }
    Say(Quoted(family) + " has the compaction filter " + filters +
        ": records that it has not removed yet are imported");
    return OkStatus();
  }

  Result<rocksdb::ColumnFamilyOptions> FamilyOptions(const std::string& family) const {
    constexpr int kLevelsMax = 64;  // RocksDB rejects a database with more levels than this option
    rocksdb::ColumnFamilyOptions options;
    options.num_levels = kLevelsMax;
    const auto unsupported = [&](const std::string& feature) {
      return Error(Code::kNotSupported, "cannot read the column family " + Quoted(family) +
                                            ", because it has " + feature + ": " + kExportRemedy);
    };

    const std::string tables = file_.GetOfFamily(family, "table_factory");
    if (!tables.empty() && !Mentions(tables, "BlockBasedTable")) {
      return unsupported("the table format " + tables);
    }
    const std::string comparator = file_.GetOfFamily(family, "comparator");
    if (comparator.ends_with(".u64ts")) return unsupported("user-defined timestamps");
    if (comparator == rocksdb::ReverseBytewiseComparator()->Name()) {
      options.comparator = rocksdb::ReverseBytewiseComparator();
    } else if (!comparator.empty() && comparator != options.comparator->Name()) {
      return unsupported("its own comparator, " + comparator);
    }

    // Use only the built-in operators whose behaviour the OPTIONS file determines completely.
    const std::string merge = file_.GetOfFamily(family, "merge_operator");
    const bool built_in =
        merge == "UInt64AddOperator" || (Mentions(merge, "id=StringAppendOperator;") &&
                                         Mentions(merge, "delimiter=") && !Mentions(merge, "Ttl"));
    if (!built_in ||
        !rocksdb::MergeOperator::CreateFromString({}, WithoutBraces(merge), &options.merge_operator)
             .ok() ||
        options.merge_operator == nullptr) {
      options.merge_operator = missing_operator_;
    }
    return options;
  }

  static std::string WithoutBraces(const std::string& text) {
    return text.starts_with('{') && text.ends_with('}') ? text.substr(1, text.size() - 2) : text;
  }

  Result<Record> RecordAt(const rocksdb::Iterator& it) const {
    Record record = {it.key().ToStringView(), it.value().ToStringView()};
    // A plain value appears as one column without a name.
    if (it.columns().size() != 1 || !it.columns().front().name().empty()) {
      return Error(Code::kNotSupported, "the key " + Quoted(record.key) +
                                            " has wide columns, but BeachDB stores one value per " +
                                            "key: " + kExportRemedy);
    }
    if (!settings_.ttl_s.has_value()) return record;

    constexpr std::size_t kTimeBytes = 4;
    constexpr std::uint32_t kWriteTimeMin =
        1368146402;  // RocksDB's TTL database has the same limit
    const std::size_t size = record.value.size();
    const std::uint32_t written =
        size < kTimeBytes ? 0 : LoadFixed32(record.value.data() + size - kTimeBytes);
    if (written < kWriteTimeMin) {
      return Error(Code::kInvalidArgument,
                   "the value of " + Quoted(record.key) +
                       " does not end with a write time: use --ttl only for a TTL database");
    }
    record.value.remove_suffix(kTimeBytes);
    if (*settings_.ttl_s != 0) record.expires_at = std::uint64_t{written} + *settings_.ttl_s;
    return record;
  }

  const Settings& settings_;
  const RocksDbOptionsFile file_;
  const std::shared_ptr<MissingMergeOperator> missing_operator_ =
      std::make_shared<MissingMergeOperator>();
  std::vector<std::string> names_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
};

}  // namespace

Result<std::unique_ptr<Source>> OpenRocksDb(const Settings& settings) {
  ASSIGN_OR_RETURN(auto file, RocksDbOptionsFile::Read(settings.source));
  auto source = std::make_unique<RocksDbSource>(settings, std::move(file));
  RETURN_IF_ERROR(source->Open());
  return std::unique_ptr<Source>(std::move(source));
}

}  // namespace beachdb::importer
