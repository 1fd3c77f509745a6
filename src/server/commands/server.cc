// Implements the commands that control the server, such as CONFIG, SAVE, WAIT and SHUTDOWN.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "reports/metric_export.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "service/stored_options.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

// Returns the Redis configuration options that tools commonly query with CONFIG GET. Each has the
// value that best describes how beachd behaves. Clients can change only a few of them.
std::map<std::string, std::string> RedisOptions(const Shard& shard) {
  const Service& service = shard.service;
  const std::uint64_t largest_value =
      std::min<std::uint64_t>(service.settings.max_value_size, service.settings.max_request_size);
  std::map<std::string, std::string> options = {
      {"save", ""},
      {"dbfilename", ""},
      {"replica-read-only", "yes"},
      {"slave-read-only", "yes"},
      {"appendonly", "yes"},
      {"appendfsync", "always"},
      {"databases", std::to_string(kDatabases)},
      {"maxmemory", "0"},
      {"maxmemory-policy", "noeviction"},
      {"maxclients", std::to_string(service.ConnectionsMax())},
      {"notify-keyspace-events", FormatEventClasses(shard.keyspace_events)},
      {"proto-max-bulk-len", std::to_string(largest_value)},
      {"slowlog-log-slower-than", std::to_string(service.settings.slow_request / 1000)},
      {"slowlog-max-len", std::to_string(SlowLog::kEntriesMax)},
      {"timeout", std::to_string(service.settings.idle_timeout / kSecond)}};
  // An empty requirepass tells the client that no password is needed. If there is a password, the
  // option is omitted, because the server only knows its hash.
  if (service.users.WithoutPassword("") != nullptr) options["requirepass"] = "";
  return options;
}

Status ConfigGet(Call& call) {
  // Limit the total size of the patterns. Each pattern is matched against every option on the event
  // loop thread, so long patterns would delay other connections.
  constexpr std::size_t kPatternBytesMax = 2048;
  std::vector<std::string> patterns;
  std::size_t bytes = 0;
  for (const std::string_view pattern : call.args.subspan(2)) {
    bytes += pattern.size() + 1;
    if (bytes > kPatternBytesMax)
      return InvalidArgument(
          "the patterns are too long: the limit is 2 KiB in all; use CONFIG GET *");
    patterns.push_back(protocol::Lower(pattern));
  }
  std::map<std::string, std::string> options = RedisOptions(call.shard());
  options["cluster-enabled"] = call.in_redis_cluster_mode() ? "yes" : "no";
  for (const Setting& setting : AllSettings()) {
    // Show beachd's own options only to admins. Never show secrets or the paths of secret files.
    if (!call.user().admin || setting.is_confidential()) continue;
    options.emplace(setting.name, IsStoredOption(setting) ? call.shard().stored_options.Get(setting)
                                                          : setting.Get(call.service.settings));
  }
  // The root has no current value before cluster version 3. A request for this option alone runs on
  // a shard.
  if (call.service.is_sharded() && !call.shard().layout) options.erase(std::string(kEventsOption));
  std::erase_if(options, [&](const auto& option) {
    return std::none_of(patterns.begin(), patterns.end(), [&](std::string_view pattern) {
      return protocol::GlobMatches(pattern, option.first);
    });
  });
  call.reply.Map(options.size());
  for (const auto& [name, value] : options) call.reply.Bytes(name).Bytes(value);
  return OkStatus();
}

// Returns the name and the value of beachd's own option for a setting that may use a Redis name.
std::pair<std::string, std::string> InOwnTerms(std::string_view name, std::string_view value) {
  const bool is_number = protocol::ParseInteger(value).has_value();
  if (is_number && protocol::Is(name, "timeout"))
    return {"idle-timeout", fmt::format("{}s", value)};
  if (is_number && protocol::Is(name, "slowlog-log-slower-than"))
    return {"slow-request", fmt::format("{}us", value)};
  return {std::string(name), std::string(value)};
}

// Gives the option the value that it has in `next`, until the command is rolled back.
void ChangeOption(const Call& call, const Setting& setting, const Settings& next) {
  if (!IsStoredOption(setting))
    return call.SetFlag(call.service.settings.*setting.number, next.*setting.number);
  using Source = StoredOptions::Source;
  const Source source = call.service.cluster != nullptr ? Source::kCluster : Source::kNode;
  StoredOptions& options = call.shard().stored_options;
  std::optional<std::string> before = options.Exchange(source, setting, setting.Get(next));
  call.OnRollback([&options, &setting, source, before = std::move(before)] {
    options.Exchange(source, setting, before);
  });
}

// Runs CONFIG SET. Either all of the given options change, or none does.
Status ConfigSet(Call& call) {
  auto fixed = RedisOptions(call.shard());
  fixed.erase(std::string(kEventsOption));
  Settings tried;
  std::vector<const Setting*> changed;
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    const auto [name, value] = InOwnTerms(call.args[i], call.args[i + 1]);
    if (const auto same = fixed.find(protocol::Lower(name)); same != fixed.end()) {
      if (same->second == value) continue;
      if (same->first.starts_with("maxmemory")) {
        return InvalidArgument(same->first +
                               " is an option of Redis; beachd evicts no keys, and its option "
                               "memory sets the size of its caches");
      }
      return InvalidArgument(
          same->first +
          " is an option of Redis that cannot be changed in beachd (see beachd --help)");
    }
    ASSIGN_OR_RETURN(const Setting* setting, FindSetting(name));
    if (setting->changes != Setting::Changes::kAnyTime) {
      const bool at_start = setting->changes == Setting::Changes::kAtStart;
      return InvalidArgument(
          fmt::format("{} cannot be changed by CONFIG SET: it is read {}", setting->name,
                      at_start ? "only at startup" : "at startup and on SIGHUP"));
    }
    RETURN_IF_ERROR(setting->Set(tried, value));
    changed.push_back(setting);
    if (IsStoredOption(*setting) && call.service.cluster != nullptr)
      RETURN_IF_ERROR(WriteStoredOption(call, *setting, setting->Get(tried)));
  }
  for (const Setting* setting : changed) {
    ChangeOption(call, *setting, tried);
    call.AfterCommit([&logger = call.service.logger,
                      line = fmt::format("{} was changed to {} with CONFIG SET by user {}",
                                         setting->name, EscapeBytes(setting->Get(tried)),
                                         call.user().name)] { logger.Info(line); });
  }
  return call.ReplyOk();
}

Status Config(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (subcommand == "get") return ConfigGet(call);
  if (subcommand == "set") {
    constexpr std::size_t kPairsMax = 32;
    if (call.args.size() % 2 != 0) return SyntaxError();
    if (call.args.size() > 2 + 2 * kPairsMax)
      return InvalidArgument("too many options: the limit is 32; use several commands");
    return ConfigSet(call).WithContext("CONFIG SET failed: ");
  }
  call.AfterCommit([&service = call.service] { ResetInfoCounters(service); });
  return call.ReplyOk();
}

Status Time(Call& call) {
  const std::uint64_t micros = call.service.clock.WallMicros();
  return Call::Replied(call.reply.Array(2)
                           .Bytes(std::to_string(micros / 1'000'000))
                           .Bytes(std::to_string(micros % 1'000'000)));
}

// Runs SAVE and BGSAVE by syncing the WAL. This matters only for writes that clients sent in
// BUFFERED mode, because all other writes are synced before they are acknowledged.
Status Save(Call& call) {
  if (call.args.size() > (call.Is(1, "schedule") ? 2 : 1)) return SyntaxError();
  call.reply.Word(call.command.spec->name == "save" ? "OK" : "Background saving started");
  return call.Write({Change::What::kSync});
}

Status LastSave(Call& call) { return call.ReplyInteger(call.service.last_save); }

Status CheckWaitTimeout(const Call& call) {
  const std::optional<std::int64_t> timeout = protocol::ParseInteger(call.args.back());
  if (!timeout) return InvalidArgument("timeout is not an integer or out of range");
  return *timeout < 0 ? InvalidArgument("timeout is negative") : OkStatus();
}

// Returns the number of other nodes that have all acknowledged writes on disk.
std::uint64_t DurableReplicas(const Shard& shard) {
  const cluster::ShardingControl* const sharding = shard.service.sharding;
  const auto status = sharding != nullptr ? sharding->status() : nullptr;
  if (status == nullptr)
    return shard.group == nullptr ? 0 : shard.group->status()->durable_replicas;
  // The client may have written to any shard, so the one with the smallest majority counts.
  std::optional<std::uint64_t> fewest;
  for (const cluster::ShardingStatus::Shard& each : status->shards) {
    const auto voters = static_cast<std::uint64_t>(
        std::ranges::count(each.members, true, &cluster::ShardMember::voter));
    if (voters > 0) fewest = std::min(fewest.value_or(voters), voters / 2);
  }
  return fewest.value_or(0);
}

// Runs WAIT. The reply comes at once, because a write is acknowledged only when a majority has it.
Status WaitForReplicas(Call& call) {
  RETURN_IF_ERROR(call.Integer(1));
  RETURN_IF_ERROR(CheckWaitTimeout(call));
  return call.ReplyInteger(DurableReplicas(call.shard()));
}

Status WaitForLog(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t local, call.Integer(1));
  if (local < 0 || local > 1) return InvalidArgument("value is out of range, must be 0 or 1");
  if (protocol::ParseInteger(call.args[2]).value_or(-1) < 0)
    return InvalidArgument("value is out of range, must be positive");
  RETURN_IF_ERROR(CheckWaitTimeout(call));
  call.reply.Array(2).Integer(1).Integer(DurableReplicas(call.shard()));
  return call.Write({Change::What::kSync});
}

Status Role(Call& call) {
  return Call::Replied(call.reply.Array(3).Bytes("master").Integer(0).Array(0));
}

Status Module(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  return subcommand == "help" ? ReplyHelp(call) : Call::Replied(call.reply.Array(0));
}

// Replies to READONLY and READWRITE. The session switches its mode when it admits the command.
Status AllowStaleReads(Call& call) { return call.ReplyOk(); }

// Runs SHUTDOWN. RESP clients get no reply, because they treat the closed connection as success.
Status Shutdown(Call& call) {
  OptionParser::Group saving;
  for (OptionParser options(call.args, 1); !options.done();) {
    if (!options.TakeFlag("save", &saving) && !options.TakeFlag("nosave", &saving) &&
        !options.TakeFlag("now") && !options.TakeFlag("force"))
      return SyntaxError();
  }
  call.service.logger.Info("SHUTDOWN from " +
                           call.service.clients.InfoOf(call.pipeline.connection).address);
  call.service.host.AskToStop();
  call.session().closing = true;
  return protocol::IsResp(call.pipeline.client.dialect) ? OkStatus() : call.ReplyOk();
}

}  // namespace

std::span<const CommandRow> ServerCommands() {
  using enum Route;
  constexpr const char* kSyncCost = "One sync of the log";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"config", -2, kSession, kNoKey, Config, "subcommand [argument ...]", kInMulti | kThisNode}, {"server", 0, "Reads and changes options.", "O(1)"}},
      {{"time", 1, kRead, kNoKey, Time, ""}, {"server", kDocFast, "Returns the server's Unix time in seconds and microseconds.", "O(1)"}},
      {{"save", 1, kWrite, kNoKey, Save, "", kOnlyReads}, {"server", 0, "Makes all buffered writes durable.", kSyncCost}},
      {{"bgsave", -1, kWrite, kNoKey, Save, "[SCHEDULE]", kOnlyReads}, {"server", 0, "Makes all buffered writes durable, as SAVE does.", kSyncCost}},
      {{"lastsave", 1, kRead, kNoKey, LastSave, ""}, {"server", kDocFast, "Returns the Unix time of the latest SAVE, or of the start.", "O(1)"}},
      {{"wait", 3, kRead, kNoKey, WaitForReplicas, "replicas timeout"}, {"connection", 0, "Returns at once how many other nodes have the acknowledged writes on disk.", "O(1)"}},
      {{"waitaof", 4, kWrite, kNoKey, WaitForLog, "local replicas timeout", kOnlyReads}, {"connection", 0, "Makes all buffered writes durable.", kSyncCost}},
      {{"module", -2, kRead, kNoKey, Module, "subcommand", kNotInScripts}, {"server", 0, "Reports that the server has no modules.", "O(1)"}},
      {{"role", 1, kRead, kNoKey, Role, ""}, {"server", kDocFast, "Reports that the server is a master without replicas.", "O(1)"}},
      {{"readonly", 1, kRead, kNoKey, AllowStaleReads, "", kNoFlags, Special::kReadOnly}, {"connection", kDocFast, "Lets a node of a cluster answer reads from its own copy, which may be stale. It has no effect on a standalone server.", "O(1)"}},
      {{"readwrite", 1, kRead, kNoKey, AllowStaleReads, "", kNoFlags, Special::kReadWrite}, {"connection", kDocFast, "Ends the effect of READONLY.", "O(1)"}},
      {{"shutdown", -1, kSession, kNoKey, Shutdown, "[NOSAVE|SAVE]", kAdmin}, {"server", 0, "Makes all writes durable and stops the server.", kSyncCost}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
