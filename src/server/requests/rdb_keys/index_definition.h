// The definition of a search index in the form that moves between databases. It has none of the
// index's records, because the target builds them again. See docs/internals/formats/export.md.
//
//   definition = row (database, name, alias*), row (argument+)
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/client.h"
#include "beachdb/result.h"
#include "rdb/writer.h"
#include "types/records.h"

namespace beachdb::rdb_keys {

// In an RDB file, each auxiliary field with this name holds a definition. Redis ignores them.
inline constexpr std::string_view kIndexField = "beachdb-index";
// In an export or a load, each put whose key has this prefix holds one. No database stores it.
inline constexpr std::string_view kIndexRecordPrefix =
    "\xff\xff"
    "beach.index:";

struct IndexDefinition {
  // Returns kInvalidArgument unless the bytes define an index that this build supports.
  static Result<IndexDefinition> Decode(std::string_view bytes);
  std::string Encode() const;
  // Returns the definition in a reply of FT.INFO.
  static IndexDefinition FromInfo(int database, std::string name, const Answer& info);

  std::string RecordKey() const;
  // Returns a phrase for messages, such as "the index 'shells' in database 0".
  std::string Describe() const;
  // Returns FT.CREATE, followed by one FT.ALIASADD for each alias. They point into this object.
  std::vector<Client::Words> Commands() const;

  bool operator==(const IndexDefinition&) const = default;

  int database = 0;
  std::string name;
  std::vector<std::string> arguments = {};  // those of FT.CREATE after the name
  std::vector<std::string> aliases = {};
};
using IndexDefinitions = std::vector<IndexDefinition>;

// Returns the stored definitions of all databases.
Result<IndexDefinitions> ReadIndexDefinitions(types::Records& records);
// Returns the definitions of `database`, to which `call` must send its requests, or nullopt if the
// server has no search. The definitions of Redis have no arguments, because it does not tell them.
Result<std::optional<IndexDefinitions>> AskForIndexDefinitions(
    const std::function<Answer(const Client::Words&)>& call, int database);

void WriteIndexDefinitions(const IndexDefinitions& indexes, rdb::Writer& writer);

}  // namespace beachdb::rdb_keys
