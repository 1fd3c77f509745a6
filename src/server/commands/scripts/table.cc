// Implements EVAL, EVALSHA, their read-only forms and SCRIPT.
#include "commands/table.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/scripts/script_host.h"
#include "commands/scripts/script_runtime.h"
#include "commands/scripts/script_store.h"
#include "commands/subcommands.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

using scripts::Digest;
using scripts::Script;

Error NoScript() { return InvalidArgument("NOSCRIPT No matching script. Please use EVAL."); }

// Holds the user's interpreter for one command.
class ScriptCall {
 public:
  explicit ScriptCall(Call& call)
      : call_(call),
        runtime_(ScriptRuntime::Of(call.service)),
        interpreter_(runtime_.Acquire(call.user().name)),
        host_(call) {}
  ScriptCall(const ScriptCall&) = delete;
  ScriptCall& operator=(const ScriptCall&) = delete;
  ~ScriptCall() { runtime_.Release(); }

  // Compiles and stores a script that the client has sent.
  Result<const Script*> Add(std::string_view text, StoredBy by) {
    RETURN_IF_ERROR(call_.Spend(text.size()));
    const Digest digest = Digest::Of(text);
    const Script* script = interpreter_.Find(digest);
    if (script == nullptr) {
      ASSIGN_OR_RETURN(script, Compile(digest, text));
    }
    RETURN_IF_ERROR(StoreScript(call_, digest, text, by));
    return script;
  }

  // Returns a stored script. The database decides whether it exists, because the interpreter may
  // still have a script that was evicted, undone, or flushed under another leader.
  Result<const Script*> Find(std::string_view name) {
    const std::optional<Digest> digest = Digest::Parse(name);
    if (!digest) return NoScript();
    ASSIGN_OR_RETURN(const bool is_stored, UseScript(call_, *digest));
    if (!is_stored) return NoScript();
    if (const Script* script = interpreter_.Find(*digest)) return script;
    ASSIGN_OR_RETURN(const std::optional<std::string_view> text, ReadScript(call_, *digest));
    if (!text) return NoScript();
    return Compile(*digest, *text);
  }

  Status Run(const Script& script, std::size_t key_count) {
    const CommandSpec& spec = *call_.command.spec;
    if (spec.has(kOnlyReads) && script.writes == scripts::Writes::kYes)
      return InvalidArgument("Can not execute a script with write flag using *_ro command.");
    if (spec.has(kOnlyReads) || script.writes == scripts::Writes::kNo) host_.ForbidWrites();
    std::vector<std::string_view> keys;
    keys.reserve(key_count);
    for (const std::string_view key : call_.args.subspan(3, key_count))
      keys.push_back(ClientKey(key));
    const scripts::Invocation invocation{host_, call_.service.settings.script_memory, keys,
                                         call_.args.subspan(3 + key_count)};
    ASSIGN_OR_RETURN(const scripts::Outcome outcome,
                     interpreter_.Run(script, invocation, call_.reply));
    // An error of the script is a reply, not a failed status, so that its earlier writes stay.
    if (outcome == scripts::Outcome::kErrorReply) call_.service.metrics.Of(spec).failed.Add();
    return OkStatus();
  }

 private:
  Result<const Script*> Compile(const Digest& digest, std::string_view text) {
    return interpreter_.Compile(digest, text, {host_, call_.service.settings.script_memory});
  }

  Call& call_;
  ScriptRuntime& runtime_;
  scripts::Interpreter& interpreter_;
  ScriptHost host_;
};

Result<std::size_t> ScriptKeyCount(const Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(2));
  if (count < 0) return InvalidArgument("Number of keys can't be negative");
  if (std::cmp_greater(count, call.args.size() - 3))
    return InvalidArgument("Number of keys can't be greater than number of args");
  return static_cast<std::size_t>(count);
}

Status Eval(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t key_count, ScriptKeyCount(call));
  ScriptCall script_call(call);
  ASSIGN_OR_RETURN(const Script* script, script_call.Add(call.args[1], StoredBy::kEval));
  return script_call.Run(*script, key_count);
}

Status EvalSha(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t key_count, ScriptKeyCount(call));
  ScriptCall script_call(call);
  ASSIGN_OR_RETURN(const Script* script, script_call.Find(call.args[1]));
  return script_call.Run(*script, key_count);
}

Status ScriptLoad(Call& call) {
  ScriptCall script_call(call);
  ASSIGN_OR_RETURN(const Script* script, script_call.Add(call.args[2], StoredBy::kLoad));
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
  ScriptRuntime::Of(call.service).Clear();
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

std::span<const CommandSpec> ScriptCommands() {
  using enum Route;
  constexpr KeySpec kKeys{3, KeySpec::kCounted};
  constexpr const char* kByText = "script numkeys [key ...] [arg ...]";
  constexpr const char* kByDigest = "sha1 numkeys [key ...] [arg ...]";
  static constexpr CommandSpec kCommands[] = {
      {"eval", -3, kWrite, kKeys, Eval, kByText, kScripting},
      {"evalsha", -3, kWrite, kKeys, EvalSha, kByDigest, kScripting},
      {"eval_ro", -3, kWrite, kKeys, Eval, kByText, kScripting | kOnlyReads},
      {"evalsha_ro", -3, kWrite, kKeys, EvalSha, kByDigest, kScripting | kOnlyReads},
      {"script", -2, kWrite, kNoKey, RunScriptCommand, "subcommand [argument ...]", kScripting},
  };
  return kCommands;
}

std::span<const CommandDoc> ScriptDocs() {
  constexpr const char* kCost = "The cost of the script, within script-time";
  // clang-format off
  static constexpr CommandDoc kDocs[] = {
      {"eval", "scripting", 0, "Runs a Lua script atomically.", kExchangesValue, {}, kCost},
      {"evalsha", "scripting", 0, "Runs a stored script, given its SHA-1 digest.", kExchangesValue, {}, kCost},
      {"eval_ro", "scripting", kDocReads, "Runs a Lua script that may not write.", kReadsValue, {}, kCost},
      {"evalsha_ro", "scripting", kDocReads, "Runs a stored script that may not write.", kReadsValue, {}, kCost},
      {"script", "scripting", 0, "Manages the stored scripts.", {}, {}, "Depends on the subcommand"},
  };
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
