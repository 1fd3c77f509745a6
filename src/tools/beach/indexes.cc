#include "tools/beach/indexes.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/catalog.h"
#include "service/keyspace.h"
#include "types/direct_records.h"

namespace beachdb::tools {
namespace {

// Sends a request to `database`, and then selects `selected` again.
Answer CallInDatabase(Remote& server, int selected, int database, const Client::Words& words) {
  if (database == selected) return server.Call(words);
  const std::string there = std::to_string(database), back = std::to_string(selected);
  const Client::Words selections[] = {{"SELECT", there}, {"SELECT", back}};
  // If the pipeline's SELECT were refused, the request would go to the wrong database.
  if (Answer allowed = server.Pipeline(selections).front(); !allowed.status.ok()) return allowed;
  const Client::Words requests[] = {selections[0], words, selections[1]};
  std::vector<Answer> answers = server.Pipeline(requests);
  return std::move(answers[answers[2].status.ok() ? 1 : 2]);
}

Result<std::optional<IndexDefinitions>> IndexesOfDatabase(Remote& server, int selected,
                                                          int database) {
  return rdb_keys::AskForIndexDefinitions(
      [&](const Client::Words& words) { return CallInDatabase(server, selected, database, words); },
      database);
}

Status OmitIndex(const IndexDefinition& index, std::string_view cause, Consent& consent) {
  return consent.Ask(fmt::format("{} was not created: {}", index.Describe(), cause),
                     "the keys are stored, so correct that and repeat the command");
}

Status OmitAlias(const IndexDefinition& index, std::string_view alias, std::string_view cause,
                 Consent& consent) {
  return consent.Ask(fmt::format("the alias '{}' of {} was not created: {}", EscapeBytes(alias),
                                 index.Describe(), cause),
                     "the keys are stored, so correct that and repeat the command");
}

constexpr std::string_view kOtherSchemaExists =
    "the name belongs to another index, which FT.DROPINDEX removes";

bool IsRefusedRequest(const Error& error) {
  return error.code() == Code::kInvalidArgument || error.code() == Code::kNotSupported;
}

}  // namespace

Status RestartIndexes(Db& db) {
  types::DirectRecords records(db);
  return search::RestartBackfills(records);
}

Result<IndexDefinitions> IndexesOfServer(Remote& server) {
  IndexDefinitions all;
  for (int database = 0; database < service::kDatabases; ++database) {
    // With redis-cluster-mode, the server refuses to select any database but 0.
    const Status selected = CallInDatabase(server, 0, database, {"SELECT", "0"}).status;
    if (database != 0 && !selected.ok() && IsRefusedRequest(selected.error())) break;
    ASSIGN_OR_RETURN(auto indexes, IndexesOfDatabase(server, 0, database));
    if (!indexes) break;
    std::ranges::move(*indexes, std::back_inserter(all));
  }
  return all;
}

Status CreateIndexInDirectory(Db& db, const IndexDefinition& index, Consent& consent) {
  types::DirectRecords records(db);
  ASSIGN_OR_RETURN(std::optional<search::Index> stored,
                   search::FindIndex(records, index.database, index.name));
  if (stored && (stored->name != index.name || stored->schema.arguments != index.arguments))
    return OmitIndex(index, kOtherSchemaExists, consent);
  if (!stored) {
    ASSIGN_OR_RETURN(const auto others, search::ListIndexes(records, std::nullopt));
    if (others.size() >= search::kIndexesMax)
      return OmitIndex(index, fmt::format("the limit is {} indexes", search::kIndexesMax), consent);
    const std::vector<std::string_view> arguments(index.arguments.begin(), index.arguments.end());
    ASSIGN_OR_RETURN(search::Schema schema, search::Schema::Parse(arguments));
    ASSIGN_OR_RETURN(stored,
                     search::CreateIndex(records, index.database, index.name, std::move(schema)));
  }
  for (const std::string& alias : index.aliases) {
    ASSIGN_OR_RETURN(const auto named, search::FindIndex(records, index.database, alias));
    if (!named) RETURN_IF_ERROR(search::PutAlias(records, *stored, alias));
    if (named && named->id != stored->id)
      RETURN_IF_ERROR(OmitAlias(index, alias, "the name belongs to another index", consent));
  }
  return OkStatus();
}

Status CreateIndexOnServer(Remote& server, int selected, const IndexDefinition& index,
                           Consent& consent) {
  const auto call = [&](const Client::Words& words) {
    return CallInDatabase(server, selected, index.database, words);
  };
  const std::vector<Client::Words> commands = index.Commands();
  std::vector<std::string> present_aliases;
  if (const Status created = call(commands.front()).status; !created.ok()) {
    if (!IsRefusedRequest(created.error())) return created;
    const Answer info = call({"FT.INFO", index.name});
    IndexDefinition present = IndexDefinition::FromInfo(index.database, index.name, info);
    if (present.arguments != index.arguments)
      return OmitIndex(index, info.status.ok() ? kOtherSchemaExists : created.error().message(),
                       consent);
    present_aliases = std::move(present.aliases);
  }
  for (auto add = commands.begin() + 1; add != commands.end(); ++add) {
    const std::string_view alias = (*add)[1];
    if (std::ranges::count(present_aliases, alias) > 0) continue;
    const Status added = call(*add).status;
    if (added.ok()) continue;
    if (!IsRefusedRequest(added.error())) return added;
    RETURN_IF_ERROR(OmitAlias(index, alias, added.error().message(), consent));
  }
  return OkStatus();
}

}  // namespace beachdb::tools
