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
      reader_(std::move(source), WithServerData(std::move(options))) {}

rdb::ReadOptions PieceReader::WithServerData(rdb::ReadOptions options) {
  options.on_library = [this](std::string_view text) { return AddLibrary(text); };
  options.on_aux_field = [this, pass_on = options.on_aux_field](std::string_view name,
                                                                std::string_view value) {
    if (name == kIndexField) AddIndex(value);
    if (pass_on) pass_on(name, value);
  };
  options.on_unsupported = [this](const rdb::Unsupported& data) {
    if (data.kind != rdb::Unsupported::Kind::kSearchData) return on_unsupported_(data);
    has_search_data_ = true;
    return OkStatus();
  };
  return options;
}

Status PieceReader::AddLibrary(std::string_view text) {
  const Result<LibraryText> parts = ParseLibraryText(text);
  if (!parts.ok()) {
    return on_unsupported_({.kind = rdb::Unsupported::Kind::kServerData,
                            .what = "a library that is not in Lua",
                            .offset = reader_.offset()});
  }
  libraries_[std::string(parts->name)] = text;
  return OkStatus();
}

void PieceReader::AddIndex(std::string_view bytes) {
  Result<IndexDefinition> index = IndexDefinition::Decode(bytes);
  if (index.ok()) {
    indexes_.push_back(*std::move(index));
  } else if (index_status_.ok()) {
    index_status_ =
        on_unsupported_({.kind = rdb::Unsupported::Kind::kServerData,
                         .what = "a definition of an index (" + index.error().message() + ")",
                         .offset = reader_.offset()});
  }
}

std::vector<std::string> PieceReader::Warnings() const {
  if (!has_search_data_) return {};
  return {
      "the search indexes of Redis were omitted with their aliases, synonyms and dictionaries, "
      "because their format is private: create each index again with FT.CREATE, which then "
      "indexes the existing keys"};
}

Result<bool> PieceReader::Next() {
  if (piece_.more) {
    RETURN_IF_ERROR(FillChunk());
    return true;
  }
  for (;;) {
    ASSIGN_OR_RETURN(const rdb::Key* const key, reader_.NextKey());
    RETURN_IF_ERROR(index_status_);
    if (key == nullptr) return false;
    ASSIGN_OR_RETURN(const bool is_stored, StartKey(*key));
    if (is_stored) return true;
  }
}

Result<bool> PieceReader::SkipKey(const rdb::Key& key, std::string what) const {
  RETURN_IF_ERROR(on_unsupported_({rdb::Unsupported::Kind::kValue, std::move(what),
                                   std::string(key.name), key.database, key.offset}));
  return false;
}

Result<bool> PieceReader::StartKey(const rdb::Key& key) {
  if (std::string fault = FaultOfRdbKey(key); !fault.empty()) return SkipKey(key, std::move(fault));
  piece_.database = static_cast<int>(key.database);
  piece_.key = key.name;
  piece_.offset = key.offset;
  piece_.expires_at_ms = key.expires_at_ms ? std::max<std::uint64_t>(*key.expires_at_ms, 1) : 0;
  piece_.is_chunk = key.type != rdb::ValueType::kString;
  type_ = key.type;
  part_ = 0;
  ASSIGN_OR_RETURN(row_, reader_.NextRow());
  if (row_.empty()) return false;
  if (type_ == rdb::ValueType::kJson) {
    if (const Status valid = types::CheckDocumentText(row_[0]); !valid.ok())
      return SkipKey(key, "an invalid JSON document (" + valid.error().message() + ")");
  }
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
  rows_.clear();
  for (std::size_t count = 0; !row_.empty() && count < kRowsMax && rows_.size() < kBytesMax;
       ++count) {
    types::AppendRow(rows_, row_);
    ASSIGN_OR_RETURN(row_, reader_.NextRow());
  }
  piece_.more = !row_.empty();
  // The header alone needs no allocation, and both buffers keep their memory.
  piece_.bytes.assign(types::Chunk{CollectionTypeOf(type_), part_++, piece_.more}.Encode())
      .append(rows_);
  return OkStatus();
}

}  // namespace beachdb::rdb_keys
