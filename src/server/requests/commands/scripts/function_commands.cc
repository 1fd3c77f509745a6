// Implements FCALL, FCALL_RO, FUNCTION and BEACH.FUNCTION.
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/scripts/library_store.h"
#include "commands/scripts/script_call.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "rdb/libraries.h"
#include "rdb/writer.h"
#include "rdb_keys/stored_libraries.h"
#include "service/auth/login.h"
#include "service/call.h"
#include "service/command_docs.h"
#include "service/errors.h"
#include "service/limits/work.h"
#include "service/sharded/shared_state.h"

namespace beachdb::service {
namespace {

LoadedLibraries& LoadedLibrariesOf(Call& call) {
  return ScriptRuntime::Of(call.shard()).libraries();
}

Result<scripts::Library> LoadLibraryText(Call& call, ScriptCall& lua, std::string_view text,
                                         scripts::Functions* functions) {
  RETURN_IF_ERROR(scripts::CheckSourceSize(text));
  RETURN_IF_ERROR(call.Spend(text.size()));
  ASSIGN_OR_RETURN(const rdb_keys::LibraryText parts, rdb_keys::ParseLibraryText(text));
  return lua.interpreter().LoadLibrary(parts.code, lua.limits(), functions);
}

Result<scripts::Functions> FunctionsOfText(Call& call, std::string_view text) {
  ScriptCall lua(call, ScriptCall::Kind::kFunction);
  scripts::Functions functions;
  RETURN_IF_ERROR(LoadLibraryText(call, lua, text, &functions));
  if (functions.empty()) return InvalidArgument("No functions registered");
  return functions;
}

// Forgets the variables of one library, or of all without a name.
void ForgetLibraries(Call& call, std::optional<std::string_view> name) {
  LoadedLibrariesOf(call).Forget(call, name);
  call.AfterCommit([runtime = call.shard().scripts] { runtime->DropUnusedLibraries(); });
}

// Works like DeleteLibrary, and also forgets the library's variables.
Result<bool> RemoveLibrary(Call& call, std::string_view name) {
  ForgetLibraries(call, name);
  return DeleteLibrary(call, name);
}

Result<bool> CompleteFunctionIndex(Call& call) {
  return CompleteIndex(call, [&](std::string_view text) { return FunctionsOfText(call, text); });
}

// REQUIRES: the index is complete, and no library has this name.
Status InstallLibrary(Call& call, std::string_view name, std::string_view text) {
  ASSIGN_OR_RETURN(const scripts::Functions functions, FunctionsOfText(call, text));
  return AddLibrary(call, name, text, functions);
}

const CommandSpec& FunctionSpecOf(const Call& call) {
  return *call.service.commands.Find("function");
}

// Returns whether a change succeeds if it has already been made. A client of Redis Cluster sends
// the same change to every master, although the first one makes it for all.
bool MayRepeatChange(const Call& call) { return call.command.spec->name == "beach.function"; }

Status FunctionLoad(Call& call) {
  for (std::size_t i = 2; i + 1 < call.args.size(); ++i) {
    if (!call.Is(i, "replace"))
      return InvalidArgument("Unknown option given: " + EscapeBytes(call.args[i]));
  }
  ASSIGN_OR_RETURN(const rdb_keys::LibraryText parts, rdb_keys::ParseLibraryText(call.args.back()));
  ASSIGN_OR_RETURN(const std::optional<std::string_view> stored, ReadLibraryText(call, parts.name));
  if (stored && call.args.size() == 3 && !(MayRepeatChange(call) && stored == call.args.back()))
    return InvalidArgument(fmt::format("Library '{}' already exists", parts.name));
  RETURN_IF_ERROR(NoteSharedChange(call));
  RETURN_IF_ERROR(RemoveLibrary(call, parts.name));
  RETURN_IF_ERROR(CompleteFunctionIndex(call));
  RETURN_IF_ERROR(InstallLibrary(call, parts.name, call.args.back()));
  RETURN_IF_ERROR(CheckSharedStateSize(call));
  return Call::Replied(call.reply.Bytes(parts.name));
}

Status FunctionDelete(Call& call) {
  ASSIGN_OR_RETURN(const bool existed, RemoveLibrary(call, call.args[2]));
  if (existed) RETURN_IF_ERROR(NoteSharedChange(call));
  return existed || MayRepeatChange(call) ? call.ReplyOk() : InvalidArgument("Library not found");
}

// Test suites flush before each test, so that needs no right and no write if there is no library.
Status FlushLibraries(Call& call) {
  ASSIGN_OR_RETURN(const bool has_libraries, HasLibraries(call));
  if (!has_libraries) return OkStatus();
  RETURN_IF_ERROR(CheckAdminSubcommand(call.user(), FunctionSpecOf(call), call.args[1]));
  RETURN_IF_ERROR(NoteSharedChange(call));
  ForgetLibraries(call, std::nullopt);
  return DeleteAllLibraries(call);
}

Status FunctionFlush(Call& call) {
  if (call.args.size() > 3) return WrongSubcommandOptions(call);
  if (call.args.size() == 3 && !call.Is(2, "sync") && !call.Is(2, "async"))
    return InvalidArgument("FUNCTION FLUSH only supports SYNC|ASYNC option");
  RETURN_IF_ERROR(FlushLibraries(call));
  return call.ReplyOk();
}

Status FunctionDump(Call& call) {
  std::string payload;
  rdb::Writer writer([&](std::string_view bytes) {
    payload += bytes;
    return call.records().Hold(bytes.size());
  });
  RETURN_IF_ERROR(rdb_keys::WriteLibraries(call.records(), writer));
  RETURN_IF_ERROR(writer.FinishPayload());
  return Call::Replied(call.reply.Bytes(payload));
}

// Visits the name and the text of each library in the payload of FUNCTION RESTORE.
Status VisitPayload(Call& call,
                    const std::function<Status(std::string_view, std::string_view)>& visit) {
  rdb::ReadOptions options;
  options.before_decompression = [&](std::size_t bytes) -> Status {
    RETURN_IF_ERROR(call.Spend(bytes));
    return bytes > scripts::kSourceBytesMax ? call.records().Hold(bytes) : OkStatus();
  };
  options.on_library = [&](std::string_view text) -> Status {
    ASSIGN_OR_RETURN(const rdb_keys::LibraryText parts, rdb_keys::ParseLibraryText(text));
    return visit(parts.name, text);
  };
  RETURN_IF_ERROR(call.Spend(call.args[2].size()));
  return rdb::ReadLibraryPayload(call.args[2], options);
}

Status FunctionRestore(Call& call) {
  if (call.args.size() > 4) return WrongSubcommandOptions(call);
  if (call.Is(3, "flush")) {
    RETURN_IF_ERROR(FlushLibraries(call));
  } else if (call.Is(3, "replace")) {
    // All old libraries go first, because a function may have moved to another library.
    RETURN_IF_ERROR(VisitPayload(call, [&](std::string_view name, std::string_view) -> Status {
      RETURN_IF_ERROR(RemoveLibrary(call, name));
      return OkStatus();
    }));
  } else if (call.args.size() == 4 && !call.Is(3, "append")) {
    return InvalidArgument(
        "Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  RETURN_IF_ERROR(CompleteFunctionIndex(call));
  RETURN_IF_ERROR(VisitPayload(call, [&](std::string_view name, std::string_view text) -> Status {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> stored, ReadLibraryText(call, name));
    if (stored == text && MayRepeatChange(call)) return OkStatus();
    if (stored) return InvalidArgument(fmt::format("Library {} already exists", name));
    return InstallLibrary(call, name, text);
  }));
  RETURN_IF_ERROR(NoteSharedChange(call));
  RETURN_IF_ERROR(CheckSharedStateSize(call));
  return call.ReplyOk();
}

void WriteFunctionList(const scripts::Functions& functions, protocol::Reply& reply) {
  reply.Array(functions.size());
  for (const auto& [name, function] : functions) {
    reply.Map(3).Bytes("name").Bytes(name).Bytes("description");
    function.description ? reply.Bytes(*function.description) : reply.Null();
    const unsigned flags = function.flags & ((1u << scripts::kFlagNames.size()) - 1);
    reply.Bytes("flags").Set(static_cast<std::size_t>(std::popcount(flags)));
    for (std::size_t i = 0; i < scripts::kFlagNames.size(); ++i) {
      if ((flags >> i & 1) != 0) reply.Word(scripts::kFlagNames[i]);
    }
  }
}

struct FunctionListOptions {
  bool with_code = false;
  std::optional<std::string> pattern;  // in lower case
};

Result<FunctionListOptions> ParseFunctionListOptions(const Call& call) {
  FunctionListOptions options;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    if (!options.with_code && call.Is(i, "withcode")) {
      options.with_code = true;
    } else if (!options.pattern && call.Is(i, "libraryname")) {
      if (++i == call.args.size()) return InvalidArgument("library name argument was not given");
      options.pattern = protocol::Lower(call.args[i]);
    } else {
      return InvalidArgument("Unknown argument " + EscapeBytes(call.args[i]));
    }
  }
  return options;
}

Status FunctionList(Call& call) {
  ASSIGN_OR_RETURN(const FunctionListOptions options, ParseFunctionListOptions(call));
  RETURN_IF_ERROR(CompleteFunctionIndex(call));
  const std::size_t mark = call.reply.mark();
  std::size_t count = 0;
  const auto write = [&](std::string_view name, const scripts::Functions& functions) -> Status {
    if (options.pattern) {
      RETURN_IF_ERROR(call.Spend(options.pattern->size() * name.size() * kGlobStepWork));
      if (!protocol::GlobMatches(*options.pattern, protocol::Lower(name))) return OkStatus();
    }
    ++count;
    call.reply.Map(options.with_code ? 4 : 3).Bytes("library_name").Bytes(name);
    WriteFunctionList(functions, call.reply.Bytes("engine").Bytes("LUA").Bytes("functions"));
    if (!options.with_code) return OkStatus();
    // A user needs the right to call FCALL in order to read a library's code.
    RETURN_IF_ERROR(CheckCommandRight(&call.user(), *call.service.commands.Find("fcall")));
    ASSIGN_OR_RETURN(const std::optional<std::string_view> text, ReadLibraryText(call, name));
    return Call::Replied(call.reply.Bytes("library_code").Bytes(text.value_or("")));
  };
  RETURN_IF_ERROR(VisitLibraries(call, write));
  call.reply.EncloseSince(mark, count);
  return OkStatus();
}

// The command runs on the sequencer like the functions, so it never finds one running.
Status FunctionStats(Call& call) {
  RETURN_IF_ERROR(CompleteFunctionIndex(call));
  std::int64_t libraries = 0, functions = 0;
  RETURN_IF_ERROR(VisitLibraries(call, [&](std::string_view, const scripts::Functions& list) {
    ++libraries;
    functions += std::ssize(list);
    return OkStatus();
  }));
  call.reply.Map(2).Bytes("running_script").Null().Bytes("engines").Map(1).Bytes("LUA").Map(2);
  call.reply.Bytes("libraries_count").Integer(libraries);
  return Call::Replied(call.reply.Bytes("functions_count").Integer(functions));
}

Result<StoredFunction> RequireFunction(Call& call, std::string_view name) {
  ASSIGN_OR_RETURN(std::optional<StoredFunction> function, FindFunction(call, name));
  if (!function) {
    ASSIGN_OR_RETURN(const bool has_built, CompleteFunctionIndex(call));
    if (has_built) {
      ASSIGN_OR_RETURN(function, FindFunction(call, name));
    }
  }
  if (!function) return InvalidArgument("Function not found");
  return *std::move(function);
}

Status CallFunction(Call& call) {
  ASSIGN_OR_RETURN(const StoredFunction function, RequireFunction(call, call.args[1]));
  const std::optional<std::int64_t> key_count = protocol::ParseInteger(call.args[2]);
  if (!key_count) return InvalidArgument("Bad number of keys provided");
  RETURN_IF_ERROR(CheckKeyCount(call, *key_count));
  ScriptCall lua(call, ScriptCall::Kind::kFunction);
  const bool only_reads = (function.flags & scripts::kNoWritesFlag) != 0;
  ASSIGN_OR_RETURN(
      const scripts::Invocation invocation,
      lua.Prepare(only_reads ? scripts::Writes::kNo : scripts::Writes::kYes, *key_count));
  LoadedLibraries& libraries = LoadedLibrariesOf(call);
  scripts::Library library = libraries.Find(function.library, function.digest);
  if (library == nullptr) {
    ASSIGN_OR_RETURN(const auto text, ReadLibraryText(call, function.library));
    ASSIGN_OR_RETURN(library, LoadLibraryText(call, lua, text.value_or(""), nullptr));
    libraries.Add(function.library, function.digest, library);
  }
  scripts::EarlierVariables earlier;
  const Result<scripts::Outcome> outcome =
      lua.interpreter().Call(library, function.name, invocation, call.reply, earlier);
  RETURN_IF_ERROR(libraries.KeepVariables(call, earlier));
  return lua.Finish(outcome);
}

Status RunFunctionCommand(Call& call) {
  // BEACH.FUNCTION needs the rights of FUNCTION, and the leader has checked none for it.
  const CommandSpec& spec = FunctionSpecOf(call);
  RETURN_IF_ERROR(CheckCommandRight(call.pipeline.client.login.user.get(), spec));
  ASSIGN_OR_RETURN(const SubcommandDoc* const doc, ResolveSubcommand(spec, call.args));
  const std::string_view subcommand = doc->name;
  if ((doc->flags & kDocAdmin) != 0)
    RETURN_IF_ERROR(CheckAdminSubcommand(call.user(), spec, subcommand));
  if (subcommand == "load") return FunctionLoad(call);
  if (subcommand == "delete") return FunctionDelete(call);
  if (subcommand == "flush") return FunctionFlush(call);
  if (subcommand == "dump") return FunctionDump(call);
  if (subcommand == "restore") return FunctionRestore(call);
  if (subcommand == "list") return FunctionList(call);
  if (subcommand == "stats") return FunctionStats(call);
  if (subcommand == "help") return ReplyHelp(call);
  return Call::Replied(
      call.reply.Failure(Code::kInvalidArgument, "NOTBUSY No scripts in execution right now."));
}

}  // namespace

std::span<const CommandRow> FunctionCommands() {
  using enum Route;
  constexpr KeySpec kKeys{3, KeySpec::kCounted};
  constexpr const char* kByName = "function numkeys [key ...] [arg ...]";
  constexpr const char* kFunctionCost =
      "The cost of the function and of the variables that it reaches, within script-time";
  static constexpr CommandRow kCommands[] = {
      {{.name = "fcall",
        .arity = -3,
        .route = kWrite,
        .keys = kKeys,
        .run = CallFunction,
        .flags = kScripting},
       {.syntax = kByName,
        .summary = "Runs a function of a library atomically.",
        .cost = kFunctionCost,
        .key_flags = kExchangesValue}},
      {{.name = "fcall_ro",
        .arity = -3,
        .route = kWrite,
        .keys = kKeys,
        .run = CallFunction,
        .flags = kScripting | kOnlyReads},
       {.syntax = kByName,
        .summary = "Runs a function that has the flag no-writes.",
        .cost = kFunctionCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "function", .arity = -2, .route = kWrite, .run = RunFunctionCommand},
       {.syntax = "subcommand [argument ...]",
        .summary = "Manages the libraries of functions.",
        .cost = "Depends on the subcommand"}},
      {{.name = "beach.function",
        .arity = -2,
        .route = kWrite,
        .run = RunFunctionCommand,
        .flags = kAdmin | kServerOnly | kNotInScripts},
       {.syntax = "form [argument ...]",
        .summary = "Works like FUNCTION, but accepts a change that has already been made. Only the "
                   "server runs it.",
        .cost = "The cost of FUNCTION",
        .group = "beach",
        .flags = kDocWrites}},
  };
  return kCommands;
}

}  // namespace beachdb::service
