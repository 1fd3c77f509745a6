#include "service/jobs/repeats.h"

#include <string_view>

#include "protocol/words.h"
#include "service/keyspace.h"
#include "service/pipeline.h"

namespace beachdb::service {
namespace {

// The keys and channels of a library, and the commands with which it writes to them. The libraries
// repeat these commands after a lost connection to Redis too. All names may have a prefix.
struct RepeatedRecord {
  std::string_view pattern;
  std::string_view commands;  // Each name has a space on both sides. An empty list has all.
};
constexpr RepeatedRecord kRepeatedRecords[] = {
    {"*unacked", " hset hdel "},
    {"*unacked_index", " zadd zrem "},
    {"*unacked_mutex", " set evalsha "},
    {"*celery-task-meta-*", " set setex del expire publish "},
    {"*_kombu.*", ""},
    {"*celeryev*", ""},
    {"*celery.pidbox*", ""},
    {"rq:*",
     " set setex del expire persist hset hsetnx hdel sadd srem zadd zrem zremrangebyscore "},
    {"rq:queue:*", " lrem lmove blmove "},
    {"rq:worker:*", " hincrby hincrbyfloat "},
    {"rq:results:*", " xadd "},
    {"rq:scheduler-lock:*", " evalsha "},
    {"*resque:worker*", " set del hset hdel sadd srem "}};

bool ListsCommand(std::string_view commands, std::string_view name) {
  for (std::size_t at = commands.find(name); at != std::string_view::npos;
       at = commands.find(name, at + 1)) {
    if (commands[at - 1] == ' ' && commands[at + name.size()] == ' ') return true;
  }
  return false;
}

// Returns a set of bits that includes that of any part of the text.
constexpr std::uint64_t BitsOfBytes(std::string_view text) {
  std::uint64_t bits = 0;
  for (const unsigned char byte : text) bits |= std::uint64_t{1} << byte % 64;
  return bits;
}

// Most writes come here, so this test must be much quicker than the patterns above.
bool IsNameOfLibrary(std::string_view name) {
  const auto has = [name, bits = BitsOfBytes(name)](std::string_view part) {
    return (BitsOfBytes(part) & ~bits) == 0 && name.find(part) != name.npos;
  };
  return name.starts_with("rq:") || name.ends_with("unacked") || name.ends_with("unacked_index") ||
         name.ends_with("unacked_mutex") || has("celery") || has("_kombu.") || has(":rq:") ||
         has("resque:");
}

bool IsRepeatedRecord(const CommandSpec& spec, std::string_view name) {
  if (!IsNameOfLibrary(name)) return false;
  if (const std::size_t at = name.find(":rq:"); at != name.npos && !name.starts_with("rq:"))
    name.remove_prefix(at + 1);
  return std::ranges::any_of(kRepeatedRecords, [&](const RepeatedRecord& record) {
    return (record.commands.empty() || ListsCommand(record.commands, spec.name)) &&
           protocol::GlobMatches(record.pattern, name);
  });
}

// Returns whether `holds` is true for a key of the command, or for its first channel.
bool HasName(const Pipeline& pipeline, const Command& command, const auto& holds) {
  if (command.spec == nullptr) return false;
  const Arguments args = pipeline.ArgsOf(command);
  const std::string_view name = command.spec->name;
  if (name == "publish" || name == "subscribe" || name == "psubscribe") return holds(args[1]);
  const KeyIndexes keys = command.spec->KeysOf(args);
  for (std::size_t key = keys.Front(); key != 0; key = keys.After(key)) {
    if (holds(ClientKey(args[key]))) return true;
  }
  return false;
}

// Works like HasName, for all commands of a transaction.
bool HasNameAt(const Pipeline& pipeline, std::size_t index, const auto& holds) {
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    if (HasName(pipeline, pipeline.commands()[i], holds)) return true;
  }
  return false;
}

bool WritesOnlyRecords(const Pipeline& pipeline, const Command& command) {
  const auto is_any = [](std::string_view /*name*/) { return true; };
  const auto is_other = [&](std::string_view name) {
    return !IsRepeatedRecord(*command.spec, name);
  };
  return !HasName(pipeline, command, is_other) && HasName(pipeline, command, is_any);
}

}  // namespace

bool NamesPriorityLists(const Pipeline& pipeline, std::size_t index) {
  int lists = 0;  // One binary key may have such an ending by chance.
  return HasNameAt(pipeline, index, [&lists](std::string_view name) {
    return name.size() > 3 && name.substr(name.size() - 3, 2) == "\x06\x16" && name.back() >= '1' &&
           name.back() <= '9' && ++lists == 3;
  });
}

bool NamesJobLibrary(const Pipeline& pipeline, std::size_t index) {
  return HasNameAt(pipeline, index, IsNameOfLibrary) || NamesPriorityLists(pipeline, index);
}

bool IsSafeToRepeat(const Pipeline& pipeline, std::size_t index) {
  const bool is_watched = pipeline.commands()[index].watch != nullptr;
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const Command& command = pipeline.commands()[i];
    const CommandSpec* const spec = command.spec;
    if (spec == nullptr || spec->is(Special::kExec) || spec->name == "script") continue;
    if (spec->route == Route::kMaintenance) return false;
    if (!spec->writes() || WritesOnlyRecords(pipeline, command)) continue;
    // Celery and RQ push a job in a transaction after WATCH, which no client repeats unchanged.
    // Celery also renews the TTLs of a queue's lists in a transaction.
    const bool is_harmless = (is_watched && spec->has(kPushes)) || spec->name == "pexpire";
    if (!is_harmless || i == index || !NamesJobLibrary(pipeline, index)) return false;
  }
  return true;
}

}  // namespace beachdb::service
