#include "service/jobs/repeats.h"

#include <string_view>

#include "protocol/words.h"
#include "service/jobs/job_options.h"
#include "service/keyspace.h"
#include "service/pipeline.h"

namespace beachdb::service {
namespace {

// The keys and channels of a library, and the commands with which it writes to them. The libraries
// repeat these commands after a lost connection to Redis too. Celery's names may have a prefix.
struct LibraryRecord {
  std::string_view pattern;
  std::string_view commands;  // Each name has a space on both sides. An empty list has all.
};
constexpr LibraryRecord kLibraryRecords[] = {
    {"*unacked", " hset hdel "},
    {"*unacked_index", " zadd zrem "},
    {"*unacked_mutex", " set evalsha "},
    {"*celery-task-meta-*", " set setex del expire publish "},
    {"*_kombu.*", ""},
    {"*celeryev*", ""},
    {"*celery.pidbox*", ""},
    {"rq:*",
     " set setex del expire persist hset hsetnx hdel hincrby hincrbyfloat sadd srem zadd zrem"
     " zremrangebyscore lrem lmove blmove xadd publish "}};

bool ListsCommand(std::string_view commands, std::string_view name) {
  for (std::size_t at = commands.find(name); at != std::string_view::npos;
       at = commands.find(name, at + 1)) {
    if (commands[at - 1] == ' ' && commands[at + name.size()] == ' ') return true;
  }
  return false;
}

bool WritesLibraryRecord(const CommandSpec& spec, std::string_view key_or_channel) {
  return std::ranges::any_of(kLibraryRecords, [&](const LibraryRecord& record) {
    return (record.commands.empty() || ListsCommand(record.commands, spec.name)) &&
           protocol::GlobMatches(record.pattern, key_or_channel);
  });
}

bool IsMove(const CommandSpec& spec) {
  return spec.name.ends_with("lmove") || spec.name.ends_with("poplpush");
}

}  // namespace

bool IsSafeToRepeat(const Pipeline& pipeline, std::size_t index, const JobQueues& queues) {
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const CommandSpec* const spec = pipeline.commands()[i].spec;
    if (spec == nullptr || spec->is(Special::kExec) || spec->name == "script") continue;
    if (spec->route == Route::kMaintenance) return false;
    if (!spec->writes()) continue;
    const Arguments args = pipeline.ArgsOf(pipeline.commands()[i]);
    if (spec->name == "publish" && WritesLibraryRecord(*spec, args[1])) continue;
    const KeyIndexes keys = spec->KeysOf(args);
    if (keys.count() == 0) return false;
    const bool gets_receipt = spec->has(kPops) && i == index && !IsMove(*spec);
    // Celery puts a job back in a transaction after WATCH, which no client repeats unchanged.
    const bool is_guarded_push =
        spec->has(kPushes) && i > index && pipeline.commands()[index].watch != nullptr;
    for (std::size_t key = keys.Front(); key != 0; key = keys.After(key)) {
      const std::string_view name = ClientKey(args[key]);
      if ((gets_receipt || is_guarded_push) && queues.Matches(name)) continue;
      if (!WritesLibraryRecord(*spec, name)) return false;
    }
  }
  return true;
}

}  // namespace beachdb::service
