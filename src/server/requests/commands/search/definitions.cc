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
  RETURN_IF_ERROR(ContinueBuild(call, index, StepOf(call, kSliceWork)));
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

// FT.DROPINDEX DD keeps this state between its steps, as numbers of eight bytes in its memo.
struct DropState {
  static DropState Decode(std::string_view memo) {
    DropState state;
    for (std::uint64_t* const number :
         {&state.index, &state.last, &state.progress, &state.since_ms, &state.steps}) {
      if (memo.size() < sizeof *number) break;
      *number = types::ReadBigEndian(memo);
      memo.remove_prefix(sizeof *number);
    }
    return state;
  }
  std::string Encode() const {
    std::string memo;
    for (const std::uint64_t number : {index, last, progress, since_ms, steps})
      types::AppendBigEndian(memo, number);
    return memo;
  }

  // The name or alias may pass to another index, so the state has the ID.
  std::uint64_t index = 0;
  // This is the last document, so that later ones cannot keep the command running. It is 0 until
  // the index is complete.
  search::DocumentId last = 0;
  std::uint64_t progress = 0;  // of the backfill, and then of the deletion
  std::uint64_t since_ms = 0;  // when the command first saw that progress
  std::uint64_t steps = 0;     // that have begun with that progress
};

constexpr std::uint64_t kStallSeconds = 10;

// Notes the progress, and returns for how many seconds it has not changed.
std::uint64_t SecondsWithoutProgress(const Call& call, std::uint64_t progress, DropState& state) {
  const auto now_ms = static_cast<std::uint64_t>(call.now_ms());
  if (std::exchange(state.progress, progress) != progress || state.since_ms == 0) {
    state.since_ms = now_ms;
    state.steps = 0;
  }
  ++state.steps;
  return (now_ms - std::min(now_ms, state.since_ms)) / 1000;
}

// Makes the command run again after `pause_ms`, and returns false.
Result<bool> RunAgain(Call& call, const DropState& state, std::uint64_t pause_ms) {
  RETURN_IF_ERROR(
      call.Block({.memo = state.Encode(),
                  .retry_at_ms = static_cast<std::uint64_t>(call.now_ms()) + pause_ms}));
  return false;
}

// Waits for as long as the backfill advances.
Result<bool> AwaitBackfill(Call& call, const search::Index& index, const search::Backfill& backfill,
                           DropState state) {
  if (SecondsWithoutProgress(call, backfill.keys_seen, state) < kStallSeconds)
    return RunAgain(call, state, /*pause_ms=*/20);
  return InvalidArgument(fmt::format(
      "DD needs the complete index, but the building of {} has not advanced for {} seconds: free "
      "disk space, shrink the document that the server's log names, or omit DD",
      EscapeBytes(index.name), kStallSeconds));
}

// If the disk refuses the writes of a step, the sequencer discards them and lets the command wait
// on. The command therefore learns of the refusal only by its lack of progress.
Status CheckDeletionAdvances(const Call& call, const search::Counters& counters, DropState& state) {
  constexpr std::uint64_t kLostStepsMax = 32;  // A step is also undone if it must await the disk.
  const std::uint64_t seconds = SecondsWithoutProgress(call, counters.first_document, state);
  const bool is_refused = state.steps > kLostStepsMax && !call.shard().health.writes_work();
  if (!is_refused && seconds < kStallSeconds) return OkStatus();
  return Error(Code::kNoSpace,
               "DD has stopped, because the disk refuses its deletions; the index and its "
               "remaining documents are intact, so free disk space and repeat the command");
}

// Runs one step of the option DD. Returns true if the documents are gone, and otherwise makes the
// command run again. The index stays valid in between, so an interrupted command can be repeated.
Result<bool> DeleteDocuments(Call& call, const search::Index& latest) {
  DropState state = DropState::Decode(call.wait_memo());
  // A rebuild keeps the IDs of the documents, so it may begin or end meanwhile.
  const search::Index& index = latest.serving();
  if (state.index != 0 && state.index != latest.id && state.index != index.id) {
    return InvalidArgument(
        fmt::format("the index {} was altered or replaced while this command ran: check it before "
                    "you drop it again",
                    EscapeBytes(call.args[1])));
  }
  state.index = latest.id;
  if (!call.may_block()) RETURN_IF_ERROR(ContinueBuild(call, index, StepOfDrop(call)));
  ASSIGN_OR_RETURN(const std::optional<search::Backfill> backfill,
                   search::Backfill::Read(call.records(), index.keys));
  if (backfill) return AwaitBackfill(call, index, *backfill, state);
  ASSIGN_OR_RETURN(const search::Counters counters,
                   search::Counters::Read(call.records(), index.keys));
  if (state.last == 0) state = {latest.id, counters.last_document};
  RETURN_IF_ERROR(CheckDeletionAdvances(call, counters, state));
  ASSIGN_OR_RETURN(const bool is_done,
                   DeleteSomeDocuments(call, index, std::min(state.last, counters.last_document)));
  return is_done ? true : RunAgain(call, state, /*pause_ms=*/1);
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
  ASSIGN_OR_RETURN(search::Schema schema,
                   search::Schema::Parse(call.args.subspan(2), UsableIndexFormat(call.service)));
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
  const search::IndexFormat format = std::max(index.schema.format, UsableIndexFormat(call.service));
  ASSIGN_OR_RETURN(search::Schema schema, search::Schema::Parse(arguments, format));
  if (schema.fields.size() == index.schema.fields.size() ||
      schema.fields[index.schema.fields.size()].identifier != added.front())
    return InvalidArgument(fmt::format("'{}' cannot name a field", EscapeBytes(added.front())));
  // A member of release 0.5.0 cannot maintain two versions of an index.
  const auto rebuild =
      format == search::IndexFormat::kFoldedCase ? search::ReplaceIndex : search::RebuildIndex;
  ASSIGN_OR_RETURN(const search::Index altered, rebuild(call.records(), index, std::move(schema)));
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
