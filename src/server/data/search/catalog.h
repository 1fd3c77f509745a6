// The definitions and aliases of the indexes. A definition is the index's ID as a varint, followed
// by the arguments of its schema, each with a varint size.
//
// The record of the latest ID is the byte 0xC1 and eight bytes. It is a marked put, so that the
// engine sets the feature bit that keeps release 0.4.0 from changing keys without their indexes.
// Without that record, any keys in the range of indexes belong to a program that embeds the
// library.
#pragma once

#include <cstddef>
#include <cstdint>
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

// The key of each definition starts with these bytes.
inline constexpr std::string_view kDefinitionPrefix = "\xff\xffkd";

struct Index {
  int database = 0;
  std::string name;
  std::uint64_t id = 0;
  Schema schema;
  IndexKeys keys{database, id};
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
