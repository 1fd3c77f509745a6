#include "rdb_keys/index_definition.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "search/catalog.h"
#include "service/keyspace.h"
#include "types/transfer/chunk.h"

namespace beachdb::rdb_keys {
namespace {

std::vector<std::string> StringsOfInfoField(const Answer& info, std::string_view name) {
  std::vector<std::string> strings;
  for (std::size_t i = 0; i + 1 < info.items.size(); i += 2) {
    if (info.items[i].bytes != name) continue;
    for (const Answer& item : info.items[i + 1].items) strings.push_back(item.bytes.value_or(""));
  }
  return strings;
}

}  // namespace

Result<IndexDefinition> IndexDefinition::Decode(std::string_view bytes) {
  std::vector<std::vector<std::string_view>> rows;
  const Status visited = types::Chunk{.rows = bytes}.VisitRows([&](types::Row row) {
    rows.emplace_back(row.begin(), row.end());
    return rows.size() <= 2;
  });
  const auto is_too_long = [](std::string_view text) {
    return text.size() > search::kIndexNameBytesMax;
  };
  const bool has_rows = visited.ok() && rows.size() == 2 && rows[0].size() >= 2 &&
                        std::ranges::none_of(rows[0], is_too_long);
  const std::int64_t number = has_rows ? protocol::ParseInteger(rows[0][0]).value_or(-1) : -1;
  if (number < 0 || number >= service::kDatabases)
    return Error(Code::kInvalidArgument, "the definition of an index is malformed");
  IndexDefinition index{static_cast<int>(number), std::string(rows[0][1])};
  const Result<search::Schema> schema = search::Schema::Parse(rows[1]);
  if (!schema.ok()) return schema.error().WithContext(index.Describe() + ": ");
  index.arguments = schema->arguments;
  index.aliases.assign(rows[0].begin() + 2, rows[0].end());
  return index;
}

std::string IndexDefinition::Encode() const {
  const std::string number = std::to_string(database);
  std::vector<std::string_view> row = {number, name};
  row.insert(row.end(), aliases.begin(), aliases.end());
  std::string bytes;
  types::AppendRow(bytes, row);
  row.assign(arguments.begin(), arguments.end());
  types::AppendRow(bytes, row);
  return bytes;
}

IndexDefinition IndexDefinition::FromInfo(int database, std::string name, const Answer& info) {
  return {database, std::move(name), StringsOfInfoField(info, "create_arguments"),
          StringsOfInfoField(info, "aliases")};
}

std::string IndexDefinition::RecordKey() const {
  return fmt::format("{}{}:{}", kIndexRecordPrefix, database, name);
}

std::string IndexDefinition::Describe() const {
  return fmt::format("the index '{}' in database {}", EscapeBytes(name), database);
}

std::vector<Client::Words> IndexDefinition::Commands() const {
  std::vector<Client::Words> commands(1, {"FT.CREATE", name});
  commands[0].insert(commands[0].end(), arguments.begin(), arguments.end());
  for (const std::string& alias : aliases) commands.push_back({"FT.ALIASADD", alias, name});
  return commands;
}

Result<IndexDefinitions> ReadIndexDefinitions(types::Records& records) {
  ASSIGN_OR_RETURN(const std::vector<search::Index> stored,
                   search::ListIndexes(records, std::nullopt));
  IndexDefinitions indexes;
  std::vector<search::Alias> aliases;
  for (const search::Index& one : stored) {
    if (indexes.empty() || indexes.back().database != one.database) {
      ASSIGN_OR_RETURN(aliases, search::ListAliases(records, one.database));
    }
    indexes.push_back({one.database, one.name, one.schema.arguments});
    for (const search::Alias& alias : aliases) {
      if (alias.index == one.name) indexes.back().aliases.push_back(alias.name);
    }
  }
  return indexes;
}

Result<std::optional<IndexDefinitions>> AskForIndexDefinitions(
    const std::function<Answer(const Client::Words&)>& call, int database) {
  const Answer names = call({"FT._LIST"});
  if (!names.status.ok()) {
    // During an upgrade, a node without a replica may pass the command to a node without search.
    const std::string_view message = names.status.error().message();
    if (message.find("unknown command") == std::string_view::npos &&
        message.find("does not know this command") == std::string_view::npos)
      return names.status.error();
    return std::optional<IndexDefinitions>();
  }
  IndexDefinitions indexes;
  for (const Answer& name : names.items) {
    const IndexDefinition index{database, name.bytes.value_or("")};
    const Answer info = call({"FT.INFO", index.name});
    if (!info.status.ok()) return info.status.error().WithContext(index.Describe() + ": ");
    indexes.push_back(IndexDefinition::FromInfo(database, index.name, info));
  }
  return std::optional(std::move(indexes));
}

void WriteIndexDefinitions(const IndexDefinitions& indexes, rdb::Writer& writer) {
  for (const IndexDefinition& index : indexes) writer.AuxField(kIndexField, index.Encode());
}

}  // namespace beachdb::rdb_keys
