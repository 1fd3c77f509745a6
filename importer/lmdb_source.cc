// Reads an LMDB environment. It does not use the lock file, because even a reader writes to it.
#include <lmdb.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "beachdb/key.h"
#include "importer/files.h"
#include "importer/source.h"

namespace beachdb::importer {
namespace {

constexpr unsigned kNamedDatabasesMax = 32000;
// The main database stores each named database as a record whose value has this size.
constexpr std::size_t kDatabaseRecordBytes = 48;

Status FromLmdb(int code) {
  if (code == MDB_SUCCESS) return OkStatus();
  const std::string text = std::string("LMDB: ") + mdb_strerror(code);
  if (code == MDB_VERSION_MISMATCH || code == MDB_INVALID) {
    return Error(Code::kNotSupported,
                 text + "; the file is damaged, or the linked " MDB_VERSION_STRING " cannot read " +
                     "its version or word size: convert it with mdb_dump and mdb_load");
  }
  if (code > 0) return Error(Code::kIoError, text);  // a value of errno
  return Error(Code::kCorruption, text + "; restore the source from a backup");
}

// LMDB maps its file, so reading beyond the end of a truncated file raises SIGBUS.
void ExitOnTruncatedFile(int /*signal*/) {
  constexpr std::string_view kMessage =
      "beach_import: the LMDB file is truncated or unreadable: copy it again, or restore a "
      "backup\n";
  constexpr int kExitCorruption = 3;
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, kMessage.data(), kMessage.size());
  ::_exit(kExitCorruption);
}

std::string_view ViewOf(const MDB_val& bytes) {
  return {static_cast<const char*>(bytes.mv_data), bytes.mv_size};
}

class LmdbSource final : public Source {
 public:
  explicit LmdbSource(const Settings& settings) : settings_(settings) {}
  ~LmdbSource() override {
    if (transaction_ != nullptr) mdb_txn_abort(transaction_);
    if (environment_ != nullptr) mdb_env_close(environment_);
  }
  LmdbSource(const LmdbSource&) = delete;
  LmdbSource& operator=(const LmdbSource&) = delete;

  Status Open(const std::string& data_file) {
    std::signal(SIGBUS, ExitOnTruncatedFile);
    RETURN_IF_ERROR(FromLmdb(mdb_env_create(&environment_)));
    RETURN_IF_ERROR(FromLmdb(mdb_env_set_maxdbs(environment_, kNamedDatabasesMax)));
    RETURN_IF_ERROR(FromLmdb(
        mdb_env_open(environment_, data_file.c_str(), MDB_RDONLY | MDB_NOLOCK | MDB_NOSUBDIR, 0)));
    RETURN_IF_ERROR(FromLmdb(mdb_txn_begin(environment_, nullptr, MDB_RDONLY, &transaction_)));
    RETURN_IF_ERROR(FromLmdb(mdb_dbi_open(transaction_, nullptr, 0, &main_)));
    RETURN_IF_ERROR(FindNamedDatabases());
    while (IsNamedDatabase(main_name_)) main_name_ += '_';
    return OkStatus();
  }

  std::vector<std::string> Keyspaces() const override {
    std::vector<std::string> all = names_;
    all.push_back(main_name_);
    return all;
  }

  Status Scan(const std::string& keyspace, const Visitor& visit) override {
    const bool is_main = keyspace == main_name_;
    MDB_dbi database = main_;
    if (!is_main) {
      RETURN_IF_ERROR(FromLmdb(mdb_dbi_open(transaction_, keyspace.c_str(), 0, &database)));
    }
    unsigned flags = 0;
    RETURN_IF_ERROR(FromLmdb(mdb_dbi_flags(transaction_, database, &flags)));
    return ForEachRecord(database, [&](const Record& record) -> Result<bool> {
      if (is_main && IsNamedDatabase(record.key)) return true;
      if ((flags & MDB_DUPSORT) == 0) return visit(record);
      if (settings_.duplicates_as_keys) return visit({EncodeKey(record.key, record.value), ""});
      return Error(Code::kNotSupported,
                   Quoted(keyspace) + " allows several values per key (MDB_DUPSORT), but " +
                       "BeachDB stores one: pass --duplicates-as-keys to store each pair as a key");
    });
  }

 private:
  bool IsNamedDatabase(std::string_view name) const {
    return std::binary_search(names_.begin(), names_.end(), name);
  }

  // LMDB cannot list its named databases, so try to open each record that could be one.
  Status FindNamedDatabases() {
    RETURN_IF_ERROR(ForEachRecord(main_, [&](const Record& record) -> Result<bool> {
      if (record.value.size() != kDatabaseRecordBytes) return true;
      if (record.key.find('\0') != std::string_view::npos) return true;
      std::string name(record.key);
      MDB_dbi database = 0;
      const int code = mdb_dbi_open(transaction_, name.c_str(), 0, &database);
      if (code == MDB_INCOMPATIBLE || code == MDB_NOTFOUND) return true;  // an ordinary record
      RETURN_IF_ERROR(FromLmdb(code));
      names_.push_back(std::move(name));
      return true;
    }));
    std::sort(names_.begin(), names_.end());
    return OkStatus();
  }

  // LMDB has no checksums, but a complete scan must find as many records as it has counted.
  Status ForEachRecord(MDB_dbi database, const Visitor& visit) {
    MDB_stat stat = {};
    RETURN_IF_ERROR(FromLmdb(mdb_stat(transaction_, database, &stat)));
    MDB_cursor* opened = nullptr;
    RETURN_IF_ERROR(FromLmdb(mdb_cursor_open(transaction_, database, &opened)));
    const std::unique_ptr<MDB_cursor, void (*)(MDB_cursor*)> cursor(opened, mdb_cursor_close);
    std::size_t found = 0;
    for (MDB_val key = {}, value = {};; ++found) {
      const int code = mdb_cursor_get(opened, &key, &value, found == 0 ? MDB_FIRST : MDB_NEXT);
      if (code == MDB_NOTFOUND) break;
      RETURN_IF_ERROR(FromLmdb(code));
      ASSIGN_OR_RETURN(const bool more, visit({ViewOf(key), ViewOf(value)}));
      if (!more) return OkStatus();
    }
    if (found == stat.ms_entries) return OkStatus();
    return Error(Code::kCorruption, "LMDB counts " + std::to_string(stat.ms_entries) +
                                        " records, but a scan finds " + std::to_string(found) +
                                        ": restore the source from a backup");
  }

  const Settings& settings_;
  MDB_env* environment_ = nullptr;
  MDB_txn* transaction_ = nullptr;
  MDB_dbi main_ = 0;
  std::string main_name_ = "main";
  std::vector<std::string> names_;  // the named databases, sorted
};

}  // namespace

Result<std::unique_ptr<Source>> OpenLmdb(const std::string& data_file, const Settings& settings) {
  auto source = std::make_unique<LmdbSource>(settings);
  RETURN_IF_ERROR(source->Open(data_file));
  return std::unique_ptr<Source>(std::move(source));
}

}  // namespace beachdb::importer
