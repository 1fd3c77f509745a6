// Implements EVAL, EVALSHA, their read-only forms and SCRIPT.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/try.h"
#include "beachdb/result.h"
#include "commands/scripts/script_call.h"
#include "commands/scripts/script_runtime.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "scripts/source.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

using scripts::Digest;
using scripts::Script;

// ---- the stored scripts ------------------------------------------------------------------------

// Scripts are stored in the database, so that EVALSHA finds them on every node and after a restart.
//
//   Key, after \xff\xff s   Value
//   k <digest>              "L" if SCRIPT LOAD stored the script, or "E" if only EVAL did
//   t <digest>              the script's text
//   q <slot>                the digest of a script that EVAL stored; the slot is a decimal number
//   n                       the slot that EVAL uses next
//
// A digest is 40 hexadecimal digits. The text has a record of its own, so that EVALSHA of a
// compiled script does not read it. The slots form a ring: when EVAL reuses one, it deletes the
// slot's script unless SCRIPT LOAD has stored that too. It passes over the slots of recently used
// scripts (see RecentScripts in script_runtime.h).
//
// The functions of this section require a command that runs on the sequencer.

constexpr std::string_view kScriptsBegin = "\xff\xffs", kScriptsEnd = "\xff\xfft";
constexpr std::string_view kNextSlotKey = "\xff\xffsn", kSlotPrefix = "\xff\xffsq";
constexpr char kKindRecord = 'k', kTextRecord = 't';

enum class StoredBy : char { kEval = 'E', kLoad = 'L' };

// The key of one of a script's records. EVALSHA builds one for each call, so it does not allocate.
class ScriptKey {
 public:
  ScriptKey(char record, const Digest& digest) {
    bytes_[kScriptsBegin.copy(bytes_.data(), kScriptsBegin.size())] = record;
    digest.view().copy(&bytes_[kScriptsBegin.size() + 1], sizeof(Digest));
  }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, kScriptsBegin.size() + 1 + sizeof(Digest)> bytes_ = {};
};

Result<std::optional<StoredBy>> FindStoredBy(Call& call, const Digest& digest) {
  const ScriptKey key(kKindRecord, digest);
  ASSIGN_OR_RETURN(const Found kind, call.Find(key.view()));
  if (!kind) return std::optional<StoredBy>();
  return std::optional(kind->bytes == "E" ? StoredBy::kEval : StoredBy::kLoad);
}

RecentScripts& RecentScriptsOf(Call& call) { return ScriptRuntime::Of(call.shard()).recent(); }

// Evicts the script of a slot and returns true, unless that script was recently used.
Result<bool> FreeSlot(Call& call, std::string_view slot_key) {
  ASSIGN_OR_RETURN(const Found held, call.Find(slot_key));
  const std::optional<Digest> digest = held ? Digest::Parse(held->bytes) : std::nullopt;
  if (!digest) return true;
  ASSIGN_OR_RETURN(const std::optional<StoredBy> by, FindStoredBy(call, *digest));
  if (by != StoredBy::kEval) return true;
  if (RecentScriptsOf(call).Contains(*digest)) return false;
  RETURN_IF_ERROR(call.Delete(ScriptKey(kKindRecord, *digest).view()));
  RETURN_IF_ERROR(call.Delete(ScriptKey(kTextRecord, *digest).view()));
  call.service.metrics.info.Add(InfoCounters::Name::kEvictedScripts);
  return true;
}

// Gives the next slot of the ring that can be freed to `digest`.
Status TakeSlot(Call& call, const Digest& digest) {
  ASSIGN_OR_RETURN(const Found next, call.Find(kNextSlotKey));
  std::int64_t slot = next ? protocol::ParseInteger(next->bytes).value_or(0) % kEvalScriptsMax : 0;
  for (;;) {
    const std::string slot_key = std::string(kSlotPrefix) + std::to_string(slot);
    slot = (slot + 1) % kEvalScriptsMax;
    ASSIGN_OR_RETURN(const bool is_free, FreeSlot(call, slot_key));
    if (!is_free) continue;
    RETURN_IF_ERROR(call.Put(slot_key, {digest.view()}));
    return call.Put(kNextSlotKey, {std::to_string(slot)});
  }
}

Result<bool> IsScriptStored(Call& call, const Digest& digest) {
  ASSIGN_OR_RETURN(const std::optional<StoredBy> by, FindStoredBy(call, digest));
  return by.has_value();
}

// Works like IsScriptStored, and also protects the script from the next evictions.
Result<bool> UseScript(Call& call, const Digest& digest) {
  ASSIGN_OR_RETURN(const std::optional<StoredBy> by, FindStoredBy(call, digest));
  if (by == StoredBy::kEval) RecentScriptsOf(call).NoteUse(digest);
  return by.has_value();
}

// Returns the text of a script, or nullopt if it is not stored. See Call for the text's lifetime.
Result<std::optional<std::string_view>> ReadScript(Call& call, const Digest& digest) {
  const ScriptKey key(kTextRecord, digest);
  ASSIGN_OR_RETURN(const Found text, call.Find(key.view()));
  return text ? std::optional(text->bytes) : std::nullopt;
}

// Stores a script. It writes nothing if the script is already stored for at least as long.
Status StoreScript(Call& call, const Digest& digest, std::string_view text, StoredBy by) {
  ASSIGN_OR_RETURN(const std::optional<StoredBy> before, FindStoredBy(call, digest));
  if (before == StoredBy::kLoad) return OkStatus();
  if (by == StoredBy::kEval) {
    if (!before) RETURN_IF_ERROR(TakeSlot(call, digest));
    RecentScriptsOf(call).NoteUse(digest);
    if (before) return OkStatus();
  }
  // Write does not apply max-value-size, which is a limit for the values of clients.
  if (!before)
    RETURN_IF_ERROR(call.Write({Change::What::kPut, ScriptKey(kTextRecord, digest).view(), text}));
  const char kind = static_cast<char>(by);
  return call.Put(ScriptKey(kKindRecord, digest).view(), {{&kind, 1}});
}

Status DeleteAllScripts(Call& call) {
  return call.Write({Change::What::kDeleteRange, kScriptsBegin, kScriptsEnd});
}

// ---- the commands ------------------------------------------------------------------------------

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
