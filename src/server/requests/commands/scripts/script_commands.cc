// Implements EVAL, EVALSHA, their read-only forms and SCRIPT.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/try.h"
#include "commands/scripts/script_call.h"
#include "commands/scripts/script_runtime.h"
#include "commands/scripts/script_store.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

using scripts::Digest;
using scripts::Script;

Error NoScript() { return InvalidArgument("NOSCRIPT No matching script. Please use EVAL."); }

// Compiles a script that the client has sent.
Result<const Script*> CompileScript(Call& call, ScriptCall& lua, std::string_view text) {
  RETURN_IF_ERROR(call.Spend(text.size()));
  const Digest digest = Digest::Of(text);
  if (const Script* script = lua.interpreter().Find(digest)) return script;
  return lua.interpreter().Compile(digest, text, lua.limits());
}

// Returns a stored script. The database decides whether it exists, because the interpreter may
// still have a script that was evicted, undone, or flushed under another leader.
Result<const Script*> FindScript(Call& call, ScriptCall& lua, std::string_view name) {
  const std::optional<Digest> digest = Digest::Parse(name);
  if (!digest) return NoScript();
  ASSIGN_OR_RETURN(const bool is_stored, UseScript(call, *digest));
  if (!is_stored) return NoScript();
  if (const Script* script = lua.interpreter().Find(*digest)) return script;
  ASSIGN_OR_RETURN(const std::optional<std::string_view> text, ReadScript(call, *digest));
  if (!text) return NoScript();
  return lua.interpreter().Compile(*digest, *text, lua.limits());
}

Status RunScript(Call& call, ScriptCall& lua, const Script& script, std::int64_t key_count) {
  ASSIGN_OR_RETURN(const scripts::Invocation invocation, lua.Prepare(script.writes, key_count));
  return lua.Finish(lua.interpreter().Run(script, invocation, call.reply));
}

Status Eval(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t key_count, call.Integer(2));
  RETURN_IF_ERROR(CheckKeyCount(call, key_count));
  ScriptCall lua(call);
  ASSIGN_OR_RETURN(const Script* script, CompileScript(call, lua, call.args[1]));
  const Digest digest = script->digest;
  const std::size_t changes = call.writes().changes().size();
  RETURN_IF_ERROR(RunScript(call, lua, *script, key_count));
  // A script that drains a full disk may be stored there. One that adds data is refused anyway.
  const auto stores = [](const Change& change) { return change.what != Change::What::kPublish; };
  if (std::ranges::any_of(std::span(call.writes().changes()).subspan(changes), stores))
    call.CountAsRemoval();
  return StoreScript(call, digest, call.args[1], StoredBy::kEval);
}

Status EvalSha(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t key_count, call.Integer(2));
  RETURN_IF_ERROR(CheckKeyCount(call, key_count));
  ScriptCall lua(call);
  ASSIGN_OR_RETURN(const Script* script, FindScript(call, lua, call.args[1]));
  return RunScript(call, lua, *script, key_count);
}

Status ScriptLoad(Call& call) {
  ScriptCall lua(call);
  ASSIGN_OR_RETURN(const Script* script, CompileScript(call, lua, call.args[2]));
  RETURN_IF_ERROR(StoreScript(call, script->digest, call.args[2], StoredBy::kLoad));
  return Call::Replied(call.reply.Bytes(script->digest.view()));
}

Status ScriptExists(Call& call) {
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view name : call.args.subspan(2)) {
    const std::optional<Digest> digest = Digest::Parse(name);
    ASSIGN_OR_RETURN(const bool exists,
                     digest ? IsScriptStored(call, *digest) : Result<bool>(false));
    call.reply.Integer(exists ? 1 : 0);
  }
  return OkStatus();
}

Status ScriptShow(Call& call) {
  const std::optional<Digest> digest = Digest::Parse(call.args[2]);
  if (!digest) return NoScript();
  ASSIGN_OR_RETURN(const std::optional<std::string_view> text, ReadScript(call, *digest));
  if (!text) return NoScript();
  return Call::Replied(call.reply.Bytes(*text));
}

Status ScriptFlush(Call& call) {
  if (call.args.size() > (call.Is(2, "sync") || call.Is(2, "async") ? 3 : 2))
    return InvalidArgument("SCRIPT FLUSH only support SYNC|ASYNC option");
  RETURN_IF_ERROR(DeleteAllScripts(call));
  ScriptRuntime::Of(call.shard()).Clear();
  return call.ReplyOk();
}

Status RunScriptCommand(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "load") return ScriptLoad(call);
  if (subcommand == "exists") return ScriptExists(call);
  if (subcommand == "show") return ScriptShow(call);
  if (subcommand == "flush") return ScriptFlush(call);
  if (subcommand == "help") return ReplyHelp(call);
  // SCRIPT KILL runs on the sequencer like the scripts, so it never finds one running.
  return Call::Replied(
      call.reply.Failure(Code::kInvalidArgument, "NOTBUSY No scripts in execution right now."));
}

}  // namespace

std::span<const CommandRow> ScriptCommands() {
  using enum Route;
  constexpr KeySpec kKeys{3, KeySpec::kCounted};
  constexpr const char* kByText = "script numkeys [key ...] [arg ...]";
  constexpr const char* kByDigest = "sha1 numkeys [key ...] [arg ...]";
  constexpr const char* kCost = "The cost of the script, within script-time";
  static constexpr CommandRow kCommands[] = {
      {{.name = "eval",
        .arity = -3,
        .route = kWrite,
        .keys = kKeys,
        .run = Eval,
        .flags = kScripting},
       {.syntax = kByText,
        .summary = "Runs a Lua script atomically.",
        .cost = kCost,
        .key_flags = kExchangesValue}},
      {{.name = "evalsha",
        .arity = -3,
        .route = kWrite,
        .keys = kKeys,
        .run = EvalSha,
        .flags = kScripting},
       {.syntax = kByDigest,
        .summary = "Runs a stored script, given its SHA-1 digest.",
        .cost = kCost,
        .key_flags = kExchangesValue}},
      {{.name = "eval_ro",
        .arity = -3,
        .route = kWrite,
        .keys = kKeys,
        .run = Eval,
        .flags = kScripting | kOnlyReads},
       {.syntax = kByText,
        .summary = "Runs a Lua script that may not write.",
        .cost = kCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "evalsha_ro",
        .arity = -3,
        .route = kWrite,
        .keys = kKeys,
        .run = EvalSha,
        .flags = kScripting | kOnlyReads},
       {.syntax = kByDigest,
        .summary = "Runs a stored script that may not write.",
        .cost = kCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "script",
        .arity = -2,
        .route = kWrite,
        .run = RunScriptCommand,
        .flags = kScripting},
       {.syntax = "subcommand [argument ...]",
        .summary = "Manages the stored scripts.",
        .cost = "Depends on the subcommand"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
