#include "undo/definitions.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "base/try.h"
#include "rdb_keys/index_definition.h"
#include "rdb_keys/stored_libraries.h"
#include "search/schema.h"
#include "types/body_keys.h"

namespace beachdb::undo {
namespace {

using Definitions = std::map<std::string, Definition>;  // by their stored keys

void AddDefinition(Definition definition, Definitions& all) {
  std::string key = definition.StoredKey();
  all.emplace(std::move(key), std::move(definition));
}

void AddIndexes(const rdb_keys::IndexDefinitions& indexes, Definitions& all) {
  for (const rdb_keys::IndexDefinition& index : indexes) {
    AddDefinition({Definition::Kind::kIndex, index.database, index.name, index.arguments}, all);
    for (const std::string& alias : index.aliases)
      AddDefinition({Definition::Kind::kAlias, index.database, alias, {index.name}}, all);
  }
}

Status AddLibrary(std::string_view text, Definitions& all) {
  ASSIGN_OR_RETURN(const rdb_keys::LibraryText parts, rdb_keys::ParseLibraryText(text));
  AddDefinition({Definition::Kind::kLibrary, 0, std::string(parts.name), {std::string(text)}}, all);
  return OkStatus();
}

Result<Definitions> ReadStoredDefinitions(types::Records& records) {
  Definitions all;
  ASSIGN_OR_RETURN(const auto indexes, rdb_keys::ReadIndexDefinitions(records));
  AddIndexes(indexes, all);
  RETURN_IF_ERROR(rdb_keys::VisitLibraries(
      records, [&](std::string_view text) { return AddLibrary(text, all); }));
  return all;
}

// Returns the server's libraries, or the indexes and aliases of the database, like `wanted`.
Result<Definitions> AskForDefinitions(LiveServer& server, const Definition& wanted) {
  Definitions all;
  if (wanted.kind == Definition::Kind::kLibrary) {
    ASSIGN_OR_RETURN(const Answer texts, server.Ask(0, {{"BEACH.STORED", "LIBRARIES"}}));
    for (const Answer& text : texts.items)
      RETURN_IF_ERROR(AddLibrary(text.bytes.value_or(""), all));
    return all;
  }
  ASSIGN_OR_RETURN(auto* const connection, server.ConnectionTo(wanted.database));
  ASSIGN_OR_RETURN(
      const auto indexes,
      rdb_keys::AskForIndexDefinitions(
          [&](const Client::Words& words) { return connection->Call(words); }, wanted.database));
  AddIndexes(indexes.value_or(rdb_keys::IndexDefinitions()), all);
  return all;
}

std::optional<Definition> FindDefinition(const Definitions& all, const std::string& key) {
  const auto found = all.find(key);
  return found == all.end() ? std::nullopt : std::optional(found->second);
}

Result<std::vector<std::string>> PrefixesOf(const Definition& definition, const Definitions& all) {
  if (definition.kind == Definition::Kind::kLibrary) return std::vector<std::string>();
  const Definition& index =
      definition.kind == Definition::Kind::kIndex
          ? definition
          : all.at(Definition{Definition::Kind::kIndex, definition.database, definition.words[0]}
                       .StoredKey());
  const std::vector<std::string_view> arguments(index.words.begin(), index.words.end());
  ASSIGN_OR_RETURN(search::Schema schema, search::Schema::Parse(arguments));
  return std::move(schema.prefixes);
}

// Without `replaces`, the server refuses the requests if the name has been taken meanwhile.
std::vector<Request> DefiningRequests(const Definition& wanted, bool replaces,
                                      const Definitions& live) {
  if (wanted.kind == Definition::Kind::kAlias)
    return {{replaces ? "FT.ALIASUPDATE" : "FT.ALIASADD", wanted.name, wanted.words[0]}};
  if (wanted.kind == Definition::Kind::kLibrary) {
    return {replaces ? Request{"FUNCTION", "LOAD", "REPLACE", wanted.words[0]}
                     : Request{"FUNCTION", "LOAD", wanted.words[0]}};
  }
  std::vector<Request> requests;
  if (replaces) requests.push_back({"FT.DROPINDEX", wanted.name});
  requests.push_back({"FT.CREATE", wanted.name});
  requests.back().insert(requests.back().end(), wanted.words.begin(), wanted.words.end());
  // The aliases are dropped with their index.
  for (const auto& [key, alias] : live) {
    if (alias.kind == Definition::Kind::kAlias && alias.words[0] == wanted.name)
      requests.push_back({"FT.ALIASADD", alias.name, wanted.name});
  }
  return requests;
}

}  // namespace

std::string_view Definition::kind_name() const {
  constexpr std::array kNames = {"index", "alias", "library"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::string Definition::StoredKey() const {
  if (kind == Kind::kLibrary) return std::string(rdb_keys::kLibraryTextPrefix) + name;
  return std::string(types::kLastIndexKey) + (kind == Kind::kIndex ? 'd' : 'a') +
         static_cast<char>(database) + name;
}

Status AddChangedDefinitions(const history::CatalogStates& shard, DefinitionChanges& changes) {
  ASSIGN_OR_RETURN(const Definitions before, ReadStoredDefinitions(*shard.before));
  ASSIGN_OR_RETURN(const Definitions after, ReadStoredDefinitions(*shard.after));
  for (const auto& [key, old] : before) {
    DefinitionChange change{old, FindDefinition(after, key), {}};
    if (!shard.is_own(key) || change.after == old) continue;
    ASSIGN_OR_RETURN(change.prefixes, PrefixesOf(old, before));
    changes.emplace(std::pair(old.kind, key), std::move(change));
  }
  return OkStatus();
}

Result<KeyResult> RecoverDefinition(LiveServer& server, const DefinitionChange& change,
                                    bool is_written_later, bool is_dry_run) {
  using enum KeyOutcome;
  const Definition& wanted = change.before;
  KeyResult result{kAlreadyRecovered};
  const Status done = server.Retry([&]() -> Status {
    ASSIGN_OR_RETURN(const Definitions live, AskForDefinitions(server, wanted));
    const std::optional<Definition> present = FindDefinition(live, wanted.StoredKey());
    if (present == wanted) return OkStatus();
    // An earlier attempt may have dropped the index that it replaces.
    const bool continues = result.is_write() && !present;
    if (!continues && (present != change.after || is_written_later)) {
      result = {kConflict, present ? "it was defined later" : "it was deleted later"};
      return OkStatus();
    }
    result = {kRestored};
    if (is_dry_run) return OkStatus();
    for (const Request& request : DefiningRequests(wanted, present.has_value(), live))
      RETURN_IF_ERROR(server.Ask(wanted.database, {request}));
    return OkStatus();
  });
  if (done.ok()) return result;
  if (!IsRefusal(done.error())) return done.error();
  return KeyResult{kFailed, done.error().message()};
}

}  // namespace beachdb::undo
