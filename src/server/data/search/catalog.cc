#include "search/catalog.h"

#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "search/index_state.h"
#include "types/body_keys.h"

namespace beachdb::search {
namespace {

constexpr char kTagOfFirstFormat = '\xc1', kTagOfLaterFormats = '\xe1';
constexpr char kAliasKind = 'a', kDefinitionKind = kDefinitionPrefix.back(),
               kPreviousKind = kPreviousPrefix.back();
constexpr std::size_t kCatalogPrefixSize = types::kLastIndexKey.size() + 2;

std::string CatalogKey(char kind, int database, std::string_view name = {}) {
  return (std::string(types::kLastIndexKey) + kind + static_cast<char>(database)).append(name);
}

struct IndexCounter {
  char tag = kTagOfFirstFormat;
  std::uint64_t last_id = 0;  // It is 0 if no index has ever been created.
};

Result<IndexCounter> ReadIndexCounter(types::Records& records) {
  std::string last;
  ASSIGN_OR_RETURN(const bool exists, records.Get(types::kLastIndexKey, last));
  if (!exists || last.size() != 1 + sizeof(std::uint64_t) ||
      (last.front() != kTagOfFirstFormat && last.front() != kTagOfLaterFormats))
    return IndexCounter();
  return IndexCounter{last.front(), types::ReadBigEndian(std::string_view(last).substr(1))};
}

Status PutDefinition(types::Records& records, char kind, const Index& index) {
  std::string definition;
  if (index.schema.format != IndexFormat::kFoldedCase)
    PutVarint64(definition += '\0', static_cast<std::uint64_t>(index.schema.format));
  PutVarint64(definition, index.id);
  for (const std::string& argument : index.schema.arguments)
    PutLengthPrefixed(definition, argument);
  return records.Put({CatalogKey(kind, index.database, index.name), definition});
}

Error UnreadableDefinition(const std::string& why) {
  return {Code::kNotSupported, "ERR this build cannot read the definition of an index: " + why};
}

Result<Index> DecodeDefinition(types::Records& records, std::string_view key,
                               std::string_view value) {
  constexpr std::uint64_t kParsingWorkPerByte = 16;
  RETURN_IF_ERROR(records.Spend(kParsingWorkPerByte * value.size()));
  std::uint64_t id = 0, format = 0;
  if (key.size() < kCatalogPrefixSize || !GetVarint64(value, id) ||
      (id == 0 && !(GetVarint64(value, format) && GetVarint64(value, id))))
    return DamagedIndex("the definition");
  if (format > static_cast<std::uint64_t>(IndexFormat::kLatest))
    return UnreadableDefinition("it has the format of a later release, so upgrade this program");
  std::vector<std::string_view> arguments;
  while (!value.empty()) {
    if (!GetLengthPrefixed(value, arguments.emplace_back())) return DamagedIndex("the definition");
  }
  Result<Schema> schema = Schema::Parse(arguments, static_cast<IndexFormat>(format));
  if (!schema.ok()) return UnreadableDefinition(schema.error().message());
  return Index{key[kCatalogPrefixSize - 1], std::string(key.substr(kCatalogPrefixSize)), id,
               std::move(*schema)};
}

// Works like DecodeDefinition, and adds the previous version if there is one.
Result<Index> DecodeIndex(types::Records& records, std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(Index index, DecodeDefinition(records, key, value));
  const std::string previous_key = CatalogKey(kPreviousKind, index.database, index.name);
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_rebuilt, records.Get(previous_key, bytes));
  if (!is_rebuilt) return index;
  ASSIGN_OR_RETURN(Index previous, DecodeDefinition(records, previous_key, bytes));
  if (previous.id >= index.id || previous.schema.fields.size() > index.schema.fields.size())
    return DamagedIndex("the definition");
  index.previous = std::make_shared<const Index>(std::move(previous));
  return index;
}

Result<std::optional<Index>> ReadDefinition(types::Records& records, int database,
                                            std::string_view name) {
  const std::string key = CatalogKey(kDefinitionKind, database, name);
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, records.Get(key, value));
  if (!exists) return std::optional<Index>();
  ASSIGN_OR_RETURN(Index index, DecodeIndex(records, key, value));
  return std::optional(std::move(index));
}

Status DeletePrefix(types::Records& records, const std::string& prefix) {
  return records.DeleteRange(prefix, EndOfPrefix(prefix));
}

}  // namespace

Index Index::ForQueries() && {
  if (previous == nullptr) return std::move(*this);
  Index view = *previous;
  for (std::size_t i = view.schema.fields.size(); i < schema.fields.size(); ++i)
    view.schema.fields.emplace_back(std::move(schema.fields[i])).is_built = false;
  return view;
}

Result<bool> HasIndexCounter(types::Records& records) {
  ASSIGN_OR_RETURN(const IndexCounter counter, ReadIndexCounter(records));
  return counter.last_id != 0;
}

Result<std::optional<Index>> FindIndex(types::Records& records, int database,
                                       std::string_view name) {
  ASSIGN_OR_RETURN(std::optional<Index> index, ReadDefinition(records, database, name));
  if (index) return index;
  std::string target;
  ASSIGN_OR_RETURN(const bool is_alias,
                   records.Get(CatalogKey(kAliasKind, database, name), target));
  return is_alias ? ReadDefinition(records, database, target) : std::optional<Index>();
}

Result<std::vector<Index>> ListIndexes(types::Records& records, std::optional<int> database) {
  constexpr std::size_t kParsedBytesPerByte = 16;
  std::vector<Index> indexes;
  ASSIGN_OR_RETURN(const bool has_counter, HasIndexCounter(records));
  if (!has_counter) return indexes;
  std::string prefix = CatalogKey(kDefinitionKind, database.value_or(0));
  if (!database) prefix.pop_back();
  const auto add = [&](const types::Record& record) -> Result<bool> {
    RETURN_IF_ERROR(records.Hold(record.key.size() + kParsedBytesPerByte * record.value.size()));
    ASSIGN_OR_RETURN(Index index, DecodeIndex(records, record.key, record.value));
    indexes.push_back(std::move(index));
    return true;
  };
  RETURN_IF_ERROR(records.Scan(prefix, EndOfPrefix(prefix), ScanOrder::kForward, add));
  return indexes;
}

Result<std::vector<Alias>> ListAliases(types::Records& records, int database) {
  const std::string prefix = CatalogKey(kAliasKind, database);
  std::vector<Alias> aliases;
  const auto add = [&](const types::Record& record) -> Result<bool> {
    RETURN_IF_ERROR(records.Hold(sizeof(Alias) + record.key.size() + record.value.size()));
    aliases.push_back({std::string(record.key.substr(prefix.size())), std::string(record.value)});
    return true;
  };
  RETURN_IF_ERROR(records.Scan(prefix, EndOfPrefix(prefix), ScanOrder::kForward, add));
  return aliases;
}

// The definition comes last, so that it never names an index that lacks its backfill record.
Result<Index> CreateIndex(types::Records& records, int database, std::string_view name,
                          Schema schema) {
  ASSIGN_OR_RETURN(const IndexCounter counter, ReadIndexCounter(records));
  const char tag = schema.format == IndexFormat::kFoldedCase ? counter.tag : kTagOfLaterFormats;
  Index index{database, std::string(name), counter.last_id + 1, std::move(schema)};
  RETURN_IF_ERROR(records.Put(
      {types::kLastIndexKey, tag + types::BigEndian(index.id), 0, /*is_metadata=*/true}));
  RETURN_IF_ERROR(Backfill().Write(records, index.keys));
  RETURN_IF_ERROR(PutDefinition(records, kDefinitionKind, index));
  return index;
}

Result<Index> RebuildIndex(types::Records& records, const Index& index, Schema schema) {
  ASSIGN_OR_RETURN(const std::optional<Backfill> backfill, Backfill::Read(records, index.keys));
  ASSIGN_OR_RETURN(Index rebuilt,
                   CreateIndex(records, index.database, index.name, std::move(schema)));
  rebuilt.previous = backfill ? index.previous : std::make_shared<const Index>(index);
  RETURN_IF_ERROR(backfill ? DeletePrefix(records, index.keys.prefix())
                           : PutDefinition(records, kPreviousKind, index));
  return rebuilt;
}

Status DropPreviousVersion(types::Records& records, const Index& index) {
  if (index.previous == nullptr) return OkStatus();
  RETURN_IF_ERROR(records.Delete(CatalogKey(kPreviousKind, index.database, index.name)));
  return DeletePrefix(records, index.previous->keys.prefix());
}

Result<Index> ReplaceIndex(types::Records& records, const Index& index, Schema schema) {
  RETURN_IF_ERROR(DropPreviousVersion(records, index));
  ASSIGN_OR_RETURN(Index replacement,
                   CreateIndex(records, index.database, index.name, std::move(schema)));
  RETURN_IF_ERROR(DeletePrefix(records, index.keys.prefix()));
  return replacement;
}

Status RestartBackfills(types::Records& records) {
  ASSIGN_OR_RETURN(const std::vector<Index> indexes, ListIndexes(records, std::nullopt));
  for (const Index& index : indexes) {
    ASSIGN_OR_RETURN(Schema schema, index.schema.InLatestFormat());
    RETURN_IF_ERROR(ReplaceIndex(records, index, std::move(schema)));
  }
  return OkStatus();
}

Status DropIndex(types::Records& records, const Index& index) {
  ASSIGN_OR_RETURN(const std::vector<Alias> aliases, ListAliases(records, index.database));
  for (const Alias& alias : aliases) {
    if (alias.index == index.name)
      RETURN_IF_ERROR(DeleteAlias(records, index.database, alias.name));
  }
  RETURN_IF_ERROR(DropPreviousVersion(records, index));
  RETURN_IF_ERROR(records.Delete(CatalogKey(kDefinitionKind, index.database, index.name)));
  return DeletePrefix(records, index.keys.prefix());
}

Status DropIndexes(types::Records& records, int database) {
  for (const char kind : {kAliasKind, kDefinitionKind, kPreviousKind})
    RETURN_IF_ERROR(DeletePrefix(records, CatalogKey(kind, database)));
  return DeletePrefix(records, IndexKeys::PrefixOf(database));
}

Status PutAlias(types::Records& records, const Index& index, std::string_view alias) {
  return records.Put({CatalogKey(kAliasKind, index.database, alias), index.name});
}

Status DeleteAlias(types::Records& records, int database, std::string_view alias) {
  return records.Delete(CatalogKey(kAliasKind, database, alias));
}

}  // namespace beachdb::search
