#include "rdb_keys/piece_reader.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/try.h"
#include "rdb_keys/read_value.h"
#include "rdb_keys/stored_libraries.h"
#include "service/keyspace.h"
#include "text/numbers.h"
#include "types/transfer/chunk.h"

namespace beachdb::rdb_keys {
namespace {

// Returns the reason why a server cannot have this key, or an empty string if it can.
std::string FaultOfRdbKey(const rdb::Key& key) {
  if (key.database >= service::kDatabases) return "a database number above 15";
  const int database = static_cast<int>(key.database);
  if (service::CheckKey(database, key.name).ok()) return "";
  if (database == 0 && key.name.starts_with(service::kReservedPrefix))
    return R"(a name with the reserved prefix \xff\xff)";
  return "a name of " + Counted(key.name.size(), "byte");
}

}  // namespace

PieceReader::PieceReader(rdb::ByteSource source, rdb::ReadOptions options)
    : on_unsupported_(options.on_unsupported),
      reader_(std::move(source), WithLibraries(std::move(options))) {}

rdb::ReadOptions PieceReader::WithLibraries(rdb::ReadOptions options) {
  options.on_library = [this](std::string_view text) -> Status {
    const Result<LibraryText> parts = ParseLibraryText(text);
    if (!parts.ok()) {
      return on_unsupported_({.kind = rdb::Unsupported::Kind::kServerData,
                              .what = "a library that is not in Lua",
                              .offset = reader_.offset()});
    }
    libraries_[std::string(parts->name)] = text;
    return OkStatus();
  };
  return options;
}

Result<bool> PieceReader::Next() {
  if (piece_.more) {
    RETURN_IF_ERROR(FillChunk());
    return true;
  }
  for (;;) {
    ASSIGN_OR_RETURN(const rdb::Key* const key, reader_.NextKey());
    if (key == nullptr) return false;
    ASSIGN_OR_RETURN(const bool is_stored, StartKey(*key));
    if (is_stored) return true;
  }
}

Result<bool> PieceReader::StartKey(const rdb::Key& key) {
  if (std::string fault = FaultOfRdbKey(key); !fault.empty()) {
    RETURN_IF_ERROR(on_unsupported_({rdb::Unsupported::Kind::kValue, std::move(fault),
                                     std::string(key.name), key.database, key.offset}));
    return false;
  }
  piece_.database = static_cast<int>(key.database);
  piece_.key = key.name;
  piece_.offset = key.offset;
  piece_.expires_at_ms = key.expires_at_ms ? std::max<std::uint64_t>(*key.expires_at_ms, 1) : 0;
  piece_.is_chunk = key.type != rdb::ValueType::kString;
  type_ = key.type;
  part_ = 0;
  ASSIGN_OR_RETURN(row_, reader_.NextRow());
  if (row_.empty()) return false;
  if (piece_.is_chunk) {
    RETURN_IF_ERROR(FillChunk());
  } else {
    piece_.bytes = row_[0];
  }
  return true;
}

Status PieceReader::FillChunk() {
  // A server adds a chunk in one command, so these limits keep that command short.
  constexpr std::size_t kRowsMax = 256;
  constexpr std::size_t kBytesMax = 64u << 10;
  std::string rows;
  for (std::size_t count = 0; !row_.empty() && count < kRowsMax && rows.size() < kBytesMax;
       ++count) {
    types::AppendRow(rows, row_);
    ASSIGN_OR_RETURN(row_, reader_.NextRow());
  }
  piece_.more = !row_.empty();
  piece_.bytes = types::Chunk{CollectionTypeOf(type_), part_++, piece_.more, rows}.Encode();
  return OkStatus();
}

}  // namespace beachdb::rdb_keys
