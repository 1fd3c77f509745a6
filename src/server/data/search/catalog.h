// The definitions and aliases of the indexes.
//
//   definition = [byte 0, varint format], varint ID, string argument*
//
// A string is a varint size and the bytes. The part in brackets is absent for the format 0. While
// an index is rebuilt, a second record holds the definition of its previous version.
//
// The record of the latest ID is a tag and eight bytes. It is a marked put, so that the engine sets
// a feature bit. The tag 0xC1 keeps release 0.4.0 from changing keys without their indexes. It
// becomes 0xE1 with the first definition of a later format, which release 0.5.0 cannot maintain.
// Without that record, any keys in the range of indexes belong to a program that embeds the
// library.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/index_keys.h"
#include "search/schema.h"
#include "types/records.h"

namespace beachdb::search {

inline constexpr std::size_t kIndexesMax = 1024;              // in one server or shard
inline constexpr std::size_t kPrefixesMax = 4096;             // of all those indexes
inline constexpr std::size_t kDefinitionBytesMax = 2u << 20;  // of all those indexes
inline constexpr std::size_t kAliasesMax = 1024;              // in one database
inline constexpr std::size_t kIndexNameBytesMax = 1024;       // also for aliases

// The key of each definition, and of each previous version, starts with these bytes.
inline constexpr std::string_view kDefinitionPrefix = "\xff\xffkd";
inline constexpr std::string_view kPreviousPrefix = "\xff\xffkp";

struct Index {
  // Returns the version whose records answer queries.
  const Index& serving() const { return previous != nullptr ? *previous : *this; }
  // Returns that version together with the fields that it lacks, which are not Field::is_built.
  Index ForQueries() &&;

  int database = 0;
  std::string name;
  std::uint64_t id = 0;
  Schema schema;
  IndexKeys keys{database, id};
  // During a rebuild, this is the complete version that the index will replace. Its fields are the
  // first ones of `schema`. Each write updates it first, and then this version.
  std::shared_ptr<const Index> previous = {};
};

struct Alias {
  std::string name;
  std::string index;
};

// Returns whether an index has ever been created.
Result<bool> HasIndexCounter(types::Records& records);

// Returns the index with this name, or the one that this alias names.
Result<std::optional<Index>> FindIndex(types::Records& records, int database,
                                       std::string_view name);
// Returns the indexes of one database, or of all, in the order of their databases and names.
Result<std::vector<Index>> ListIndexes(types::Records& records, std::optional<int> database);
// Returns the aliases of a database in the order of their names.
Result<std::vector<Alias>> ListAliases(types::Records& records, int database);

// Stores a definition under a new ID, and begins its backfill. REQUIRES: the name is unused.
Result<Index> CreateIndex(types::Records& records, int database, std::string_view name,
                          Schema schema);
// Begins to build an index again with this schema, whose first fields must be the present ones. If
// the index has a complete version, that becomes Index::previous.
// REQUIRES: the schema has a later format than kFoldedCase.
Result<Index> RebuildIndex(types::Records& records, const Index& index, Schema schema);
// Deletes Index::previous, once the backfill of the index has ended.
Status DropPreviousVersion(types::Records& records, const Index& index);
// Deletes the records of an index, and creates it again with this schema. Its aliases stay.
Result<Index> ReplaceIndex(types::Records& records, const Index& index, Schema schema);
// Makes every index begin a new backfill. A program that changes keys without indexing them must
// call this first. Each index is valid after any prefix of the writes.
Status RestartBackfills(types::Records& records);
// Deletes an index and its aliases.
Status DropIndex(types::Records& records, const Index& index);
// Deletes all indexes and aliases of a database.
Status DropIndexes(types::Records& records, int database);

Status PutAlias(types::Records& records, const Index& index, std::string_view alias);
Status DeleteAlias(types::Records& records, int database, std::string_view alias);

}  // namespace beachdb::search
