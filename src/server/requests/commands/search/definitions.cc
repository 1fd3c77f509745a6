// The commands that create, change and drop indexes and their aliases.
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/search/index_commands.h"
#include "commands/search/open_index.h"
#include "service/errors.h"
#include "service/search/index_updates.h"
#include "service/search/stores.h"
#include "types/body_keys.h"

namespace beachdb::service::indexes {
namespace {

Result<std::optional<search::Index>> FindByName(Call& call, std::string_view name) {
  return search::FindIndex(call.records(), call.command.database, name);
}

Status CheckNameSize(std::string_view name) {
  if (name.size() <= search::kIndexNameBytesMax) return OkStatus();
  return InvalidArgument(
      fmt::format("the name of an index may have {} bytes", search::kIndexNameBytesMax));
}

// Each write compares its keys with all prefixes, and the sweeper parses all definitions.
Status CheckTotals(const IndexCache& cache) {
  std::size_t prefixes = 0, bytes = 0;
  for (const auto& index : cache.indexes) {
    prefixes += index->schema.prefixes.size();
    for (const std::string& argument : index->schema.arguments) bytes += argument.size() + 1;
  }
  if (cache.indexes.size() <= search::kIndexesMax && prefixes <= search::kPrefixesMax &&
      bytes <= search::kDefinitionBytesMax)
    return OkStatus();
  return LimitExceeded(fmt::format(
      "a server or shard may have {} indexes, with {} prefixes and {} of definitions in all: drop "
      "an index, or use fewer prefixes",
      search::kIndexesMax, search::kPrefixesMax, FormatBytes(search::kDefinitionBytesMax)));
}

// Runs the first step of the backfill, which completes the index of a small database at once.
Status BeginBackfill(Call& call, const search::Index& index) {
  RETURN_IF_ERROR(CacheIndex(call, index));
  RETURN_IF_ERROR(CheckTotals(*call.shard().indexes));
  CallStore store(call, index.database);
  RETURN_IF_ERROR(search::Indexer(store, index).ContinueBackfill(StepOf(call, kSliceWork)));
  return call.ReplyOk();
}

// A transaction, a script or a batch of `beach follow` cannot wait, so it does all steps at once.
search::Indexer::HasTime StepOfDrop(const Call& call) {
  return call.may_block() ? StepOf(call, kSliceWork) : [] { return true; };
}

// Deletes some of the documents whose IDs are at most `last`, and returns whether all are gone.
Result<bool> DeleteSomeDocuments(Call& call, const search::Index& index, search::DocumentId last) {
  const auto remove = [&](std::string_view key) -> Status {
    const std::string stored = StoredKey(index.database, key);
    ASSIGN_OR_RETURN(const Found value, call.InspectKey(stored));
    RETURN_IF_ERROR(
        value ? call.Remove(stored, *value)
              : call.Write({.what = Change::What::kDelete, .key = stored, .is_cleanup = true}));
    RETURN_IF_ERROR(UpdateIndexesOf(call, stored));
    return value ? call.Notify(kGenericEvent, "del", stored) : OkStatus();
  };
  CallStore store(call, index.database);
  return search::Indexer(store, index).RemoveDocuments(last, remove, StepOfDrop(call));
}

// Makes the command run again after `pause_ms`.
Status RunAgain(Call& call, std::string memo, std::uint64_t pause_ms) {
  return call.Block({.memo = std::move(memo),
                     .retry_at_ms = static_cast<std::uint64_t>(call.now_ms()) + pause_ms});
}

// Waits for as long as the backfill advances. The memo holds the index's ID, the backfill's
// progress, and the time at which the command first saw that progress.
Status AwaitBackfill(Call& call, const search::Index& index, const search::Backfill& backfill) {
  constexpr std::uint64_t kPauseMs = 20, kStallSeconds = 10;
  const auto now_ms = static_cast<std::uint64_t>(call.now_ms());
  const std::string progress = types::BigEndian(index.id) + types::BigEndian(backfill.keys_seen);
  const std::string_view memo = call.wait_memo();
  const std::uint64_t since_ms = memo.size() > progress.size() && memo.starts_with(progress)
                                     ? types::ReadBigEndian(memo.substr(progress.size()))
                                     : now_ms;
  if (now_ms < since_ms + kStallSeconds * 1000)
    return RunAgain(call, progress + types::BigEndian(since_ms), kPauseMs);
  return InvalidArgument(fmt::format(
      "DD needs the complete index, but the building of {} has not advanced for {} seconds: free "
      "disk space, shrink the document that the server's log names, or omit DD",
      EscapeBytes(index.name), kStallSeconds));
}

// Runs one step of the option DD. Returns true if the documents are gone, and otherwise makes the
// command run again. The index stays valid in between, so an interrupted command can be repeated.
// The memo names the index, because its name or alias may pass to another one. Once the index is
// complete, it also names the last document, so that later ones cannot keep the command running.
Result<bool> DeleteDocuments(Call& call, const search::Index& index) {
  const std::string id = types::BigEndian(index.id);
  std::string memo(call.wait_memo().empty() ? id : call.wait_memo());
  if (!memo.starts_with(id)) {
    return InvalidArgument(
        fmt::format("the index {} was altered or replaced while this command ran: check it before "
                    "you drop it again",
                    EscapeBytes(call.args[1])));
  }
  if (!call.may_block()) {
    CallStore store(call, index.database);
    RETURN_IF_ERROR(search::Indexer(store, index).ContinueBackfill(StepOfDrop(call)));
  }
  ASSIGN_OR_RETURN(const std::optional<search::Backfill> backfill,
                   search::Backfill::Read(call.records(), index.keys));
  if (backfill) {
    RETURN_IF_ERROR(AwaitBackfill(call, index, *backfill));
    return false;
  }
  ASSIGN_OR_RETURN(const search::Counters counters,
                   search::Counters::Read(call.records(), index.keys));
  if (memo.size() != 2 * id.size()) memo = id + types::BigEndian(counters.last_document);
  const search::DocumentId last =
      std::min(types::ReadBigEndian(memo.substr(id.size())), counters.last_document);
  ASSIGN_OR_RETURN(const bool is_done, DeleteSomeDocuments(call, index, last));
  if (!is_done) RETURN_IF_ERROR(RunAgain(call, std::move(memo), /*pause_ms=*/1));
  return is_done;
}

// Returns the index that the alias in argument 1 names, or nullopt if there is no such alias.
Result<std::optional<search::Index>> OpenAlias(Call& call) {
  ASSIGN_OR_RETURN(std::optional<search::Index> index, FindByName(call, call.args[1]));
  if (index && index->name == call.args[1])
    return InvalidArgument("Alias conflicts with an existing index name");
  if (index) RETURN_IF_ERROR(CheckIndexRight(call, index->schema, Right::kWrite));
  return index;
}

Status PutAlias(Call& call, bool is_new) {
  RETURN_IF_ERROR(CheckNameSize(call.args[1]));
  ASSIGN_OR_RETURN(const search::Index index, OpenIndex(call, call.args[2], Right::kWrite));
  if (index.name != call.args[2])
    return InvalidArgument("Unknown index name (or name is an alias itself)");
  if (is_new) {
    ASSIGN_OR_RETURN(const auto aliases, search::ListAliases(call.records(), index.database));
    if (aliases.size() >= search::kAliasesMax) {
      return LimitExceeded(
          fmt::format("a database may have {} aliases: delete one", search::kAliasesMax));
    }
  }
  RETURN_IF_ERROR(search::PutAlias(call.records(), index, call.args[1]));
  return call.ReplyOk();
}

}  // namespace

Status Create(Call& call) {
  const int database = call.command.database;
  RETURN_IF_ERROR(CheckNameSize(call.args[1]));
  ASSIGN_OR_RETURN(search::Schema schema, search::Schema::Parse(call.args.subspan(2)));
  RETURN_IF_ERROR(CheckIndexRight(call, schema, Right::kWrite));
  if (!HoldsIndexesOf(call.shard(), database)) {
    return LimitExceeded(fmt::format(
        "database {} is hashed over the shards, and cannot have an index: use a whole database",
        database));
  }
  ASSIGN_OR_RETURN(const std::optional<search::Index> existing, FindByName(call, call.args[1]));
  if (existing) return InvalidArgument("Index already exists");
  ASSIGN_OR_RETURN(const search::Index index,
                   search::CreateIndex(call.records(), database, call.args[1], std::move(schema)));
  return BeginBackfill(call, index);
}

Status Alter(Call& call) {
  if (call.Is(2, "skipinitialscan"))
    return InvalidArgument("the option SKIPINITIALSCAN is not supported: omit it");
  if (!call.Is(2, "schema") || !call.Is(3, "add"))
    return InvalidArgument("expected SCHEMA ADD and the new fields");
  ASSIGN_OR_RETURN(const search::Index index, OpenIndex(call, call.args[1], Right::kWrite));
  // The first new word must begin a field, and not become an option of the last old one.
  std::vector<std::string_view> arguments(index.schema.arguments.begin(),
                                          index.schema.arguments.end());
  const Arguments added =
      call.args.subspan(4, std::min(call.args.size() - 4, search::Schema::kBytesMax));
  arguments.insert(arguments.end(), added.begin(), added.end());
  ASSIGN_OR_RETURN(search::Schema schema, search::Schema::Parse(arguments));
  if (schema.fields.size() == index.schema.fields.size() ||
      schema.fields[index.schema.fields.size()].identifier != added.front())
    return InvalidArgument(fmt::format("'{}' cannot name a field", EscapeBytes(added.front())));
  ASSIGN_OR_RETURN(const search::Index altered,
                   search::ReplaceIndex(call.records(), index, std::move(schema)));
  return BeginBackfill(call, altered);
}

Status Drop(Call& call) {
  const bool deletes_documents = call.Is(2, "dd");
  if (call.args.size() > (deletes_documents ? 3 : 2)) return SyntaxError();
  ASSIGN_OR_RETURN(const search::Index index, OpenIndex(call, call.args[1], Right::kWrite));
  if (deletes_documents) {
    ASSIGN_OR_RETURN(const bool is_done, DeleteDocuments(call, index));
    if (!is_done) return OkStatus();
  }
  RETURN_IF_ERROR(search::DropIndex(call.records(), index));
  RETURN_IF_ERROR(UncacheIndex(call, index));
  return call.ReplyOk();
}

Status AddAlias(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<search::Index> former, OpenAlias(call));
  return former ? InvalidArgument("Alias already exists") : PutAlias(call, /*is_new=*/true);
}

Status UpdateAlias(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<search::Index> former, OpenAlias(call));
  return PutAlias(call, /*is_new=*/!former);
}

Status DeleteAlias(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<search::Index> former, OpenAlias(call));
  if (!former) return InvalidArgument("Alias does not exist");
  RETURN_IF_ERROR(search::DeleteAlias(call.records(), former->database, call.args[1]));
  return call.ReplyOk();
}

}  // namespace beachdb::service::indexes
