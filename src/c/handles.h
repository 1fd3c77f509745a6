// Defines the opaque types of beachdb/c.h. Each one wraps the corresponding C++ object. See
// beachdb/c.h for the rules on thread safety, lifetime and errors.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/c.h"
#include "beachdb/db.h"

struct beachdb_t {
  explicit beachdb_t(beachdb::Db opened) : db(std::move(opened)) { db.RefuseMarkedValues(); }

  beachdb::Db db;
};

struct beachdb_error_t {
  int code;
  const char* message;            // the message alone; points into `text`, after the code's name
  const char* text;               // the name of the code, ": ", and the message
  std::unique_ptr<char[]> bytes;  // owns `text`; nullptr if the strings are static
};

// The options handle. Enum options are stored as the plain int that the C caller passed. ToOptions
// checks their range when the database is opened.
struct beachdb_options_t {
  beachdb::Options options;  // all options except those stored in the fields below
  int compression = static_cast<int>(options.compression);
  int bottom_compression = static_cast<int>(options.bottom_compression);
  int log_owner = static_cast<int>(options.log_owner);
  int memtable = static_cast<int>(options.memtable);
  beachdb_log_function log = nullptr;
  void* log_context = nullptr;
};

struct beachdb_write_options_t {
  beachdb::WriteOptions options;  // all options except durability
  int durability = static_cast<int>(options.durability);
};

struct beachdb_read_options_t {
  beachdb::ReadOptions options;
};

struct beachdb_iterator_options_t {
  beachdb::ReadOptions read;
  std::string lower;
  std::string upper;
  std::string prefix;
};

struct beachdb_batch_t {
  beachdb::WriteBatch batch;
};

struct beachdb_snapshot_t {
  beachdb::Snapshot snapshot;
};

struct beachdb_iterator_t {
  beachdb::Iterator iterator;
  // True if an allocation failed during a seek, next or prev. The iterator then stays invalid.
  bool out_of_memory = false;
};

struct beachdb_transaction_t {
  beachdb::Transaction transaction;
};

struct beachdb_retries_t {
  beachdb::Retries retries;
};

struct beachdb_pinned_t {
  beachdb::PinnedValue value;
};

struct beachdb_values_t {
  std::vector<std::optional<std::string>> values;
};

struct beachdb_lookups_t {
  // The result for each key. Do not use the `key` fields, because they point to the caller's
  // memory, which may have been freed.
  std::vector<beachdb::KeyLookup> lookups;
};

struct beachdb_bulk_load_t {
  beachdb::BulkLoad load;
};

struct beachdb_table_file_t {
  beachdb::TableFileBuilder builder;
};

struct beachdb_table_file_options_t {
  beachdb::TableFileOptions options;  // all options except compression
  int compression = static_cast<int>(options.compression);
};

struct beachdb_verify_report_t {
  beachdb::VerifyReport report;
};

namespace beachdb {

inline std::string_view View(const char* bytes, std::size_t size) {
  return size == 0 ? std::string_view() : std::string_view(bytes, size);
}

// Returns a NUL-terminated copy of `text`, which the C caller frees with beachdb_bytes_free.
char* CopyText(const std::string& text);

// Converts `value` to an enumerator, or returns kInvalidArgument if it is out of range. The
// enumerators must be numbered from 0 to `last`.
template <typename Enum>
Result<Enum> ToEnum(int value, Enum last, const char* option) {
  if (value >= 0 && value <= static_cast<int>(last)) return static_cast<Enum>(value);
  return Error(Code::kInvalidArgument, std::string(option) + " must be 0 to " +
                                           std::to_string(static_cast<int>(last)) + ", not " +
                                           std::to_string(value));
}

// These functions convert an options handle, which may be nullptr, to the C++ options. They return
// kInvalidArgument if the handle holds an invalid enumerator.
Result<Options> ToOptions(const beachdb_options_t* handle);
Result<WriteOptions> ToWriteOptions(const beachdb_write_options_t* handle);
inline ReadOptions ToReadOptions(const beachdb_read_options_t* handle) {
  return handle == nullptr ? ReadOptions() : handle->options;
}
// Converts an iterator options handle to the C++ options. The bounds in the result point into the
// handle, so they are valid only while the handle exists.
IteratorOptions ToIteratorOptions(const beachdb_iterator_options_t* handle);

}  // namespace beachdb
