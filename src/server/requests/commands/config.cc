// Implements CONFIG, for the server's own options and for the directives of Redis.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "reports/metric_export.h"
#include "service/auth/access_directives.h"
#include "service/auth/user_control.h"
#include "service/call.h"
#include "service/directives/directive_values.h"
#include "service/errors.h"
#include "service/eviction/bounded_cache.h"
#include "service/saving/saves.h"
#include "service/session/session.h"
#include "service/stored_options.h"

namespace beachdb::service {
namespace {

const Setting* OptionSetBy(const DirectiveSpec& directive) {
  return directive.option != nullptr ? FindSetting(directive.option).value() : nullptr;
}

std::string OptionInForce(const Call& call, const Setting& setting) {
  return IsStoredOption(setting) ? call.shard().stored_options.Get(setting)
                                 : setting.Get(call.service.settings);
}

// Returns the directive's value, or nullopt if this user may not see it. Only admins see addresses,
// paths and the rules of access.
std::optional<std::string> ShownDirective(const Call& call, const DirectiveSpec& directive) {
  const std::string_view name = directive.name;
  if (name == "maxclients") return std::to_string(call.service.ConnectionsMax());
  if (name == "save") return call.service.settings.save_points.ToString();
  if (name == "dbfilename") return call.service.settings.dbfilename;
  // Backup jobs look for dbfilename in this directory.
  if (name == "dir" && call.user().admin) return call.service.saves->directory();
  if (name == "cluster-enabled") return call.in_redis_cluster_mode() ? "yes" : "no";
  if (name == kEventsOption) return FormatEventClasses(call.shard().keyspace_events);
  if (name == "port" || IsAccessDirective(name)) {
    if (!call.user().admin && name != "requirepass") return std::nullopt;
    return AccessDirectiveValue(call.service, name);
  }
  if ((directive.flags & DirectiveSpec::kFixedValue) == 0) {
    const Setting* const option = OptionSetBy(directive);
    if (option != nullptr && IsStoredOption(*option)) return OptionInForce(call, *option);
    if (!call.user().admin && (option == nullptr || option->text != nullptr)) return std::nullopt;
  }
  return DirectiveValue(call.service.settings, directive);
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
  const auto is_wanted = [&](std::string_view name) {
    return !name.empty() && std::ranges::any_of(patterns, [&](std::string_view pattern) {
      return protocol::GlobMatches(pattern, name);
    });
  };
  std::map<std::string_view, std::string> options;
  for (const DirectiveSpec& directive : AllDirectives()) {
    for (const std::string_view name : {directive.name, directive.alias}) {
      if (!is_wanted(name)) continue;
      if (auto value = ShownDirective(call, directive)) options.emplace(name, std::move(*value));
    }
  }
  for (const Setting& setting : AllSettings()) {
    // Show beachd's own options only to admins. Never show secrets or the paths of secret files.
    if (call.user().admin && !setting.is_confidential() && is_wanted(setting.name))
      options.emplace(setting.name, OptionInForce(call, setting));
  }
  // The shards store this option, and a request for it alone runs on one of them.
  if (call.service.is_sharded() && !call.shard().layout) options.erase(kEventsOption);
  call.reply.Map(options.size());
  for (const auto& [name, value] : options) call.reply.Bytes(name).Bytes(value);
  return OkStatus();
}

// Returns whether the option belongs to this node, because its cluster cannot store it yet.
bool IsStoredAfterUpgrade(const Call& call, const Setting& setting) {
  return call.service.cluster != nullptr && !call.in_turn() &&
         std::string_view(setting.name).starts_with("stream-idmp") &&
         call.service.cluster->status()->version < cluster::kStoredFlagsVersion;
}

// Changes an option as if it were this node's flag, so that the cluster stores the value later.
void ChangeOwnFlag(const Call& call, const Setting& setting, const std::string& value) {
  call.AfterCommit([&options = call.service.shard().stored_options, &setting, value] {
    OptionMap flags = options.flags();
    flags[setting.name] = value;
    options.SetFlags(std::move(flags));
    options.Merge(StoredOptions::Source::kNode, {{setting.name, value}});
  });
}

// Gives the option the value that it has in `next`, until the command is rolled back.
void ChangeOption(const Call& call, const Setting& setting, const Settings& next) {
  ArchiveView* const archive = call.service.shard().archive;
  if (setting.number == &Settings::archive_keep && archive != nullptr)
    call.AfterCommit(
        [archive, nanos = std::uint64_t{next.archive_keep}] { archive->SetKeep(nanos); });
  if (!IsStoredOption(setting))
    return call.SetFlag(call.service.settings.*setting.number, next.*setting.number);
  if (!call.in_turn()) return ChangeOwnFlag(call, setting, setting.Get(next));
  ApplyOptionRecord(call, KeyOfStoredOption(setting.name), setting.Get(next));
}

// Collects the changes of one CONFIG SET. Either all of them take effect, or none does.
class ConfigChange {
 public:
  explicit ConfigChange(Call& call) : call_(call) {
    next_.max_request_size = call.service.settings.max_request_size;
    next_.cluster = call.service.settings.cluster;
  }

  Status Add(std::string_view name, const std::string& value) {
    if (const DirectiveSpec* const directive = FindDirective(name))
      return AddDirective(*directive, value);
    ASSIGN_OR_RETURN(const Setting* setting, FindSetting(name));
    RETURN_IF_ERROR(CheckIsLive(setting->name, setting->changes));
    RETURN_IF_ERROR(setting->Set(next_, value));
    return NoteChanged(*setting);
  }

  // During an upgrade, a stored limit or policy also holds on older nodes whose flags do not
  // confine it, so the databases to which this node confines it are stored too.
  Status KeepEvictionConfined() {
    const auto changes = [this](std::string_view name) {
      return std::ranges::count(changed_, FindSetting(name).value()) != 0;
    };
    const Setting& databases = *FindSetting("maxmemory-databases").value();
    if (call_.service.cluster == nullptr ||
        call_.service.cluster->status()->version >= cluster::kStoredFlagsVersion ||
        changes(databases.name) || (!changes("maxmemory") && !changes("maxmemory-policy")))
      return OkStatus();
    const std::string value = OptionInForce(call_, databases);
    return value.empty() ? OkStatus() : Add(databases.name, value);
  }

  void Apply() const {
    const BoundedCache::OptionChange change(*call_.shard().cache);
    for (const Setting* setting : changed_) {
      ChangeOption(call_, *setting, next_);
      std::string value = EscapeBytes(setting->Get(next_));
      // This option names keys, which the log can hide only if they are quoted.
      if (setting->text == &Settings::job_queues && !value.empty())
        value = fmt::format("'{}'", value);
      Log(LogLevel::kInfo,
          fmt::format("{} was changed to {} with CONFIG SET by user {}", setting->name,
                      value.empty() ? "an empty value" : value, call_.user().name));
    }
    if (next_.save_points.is_given()) {
      call_.AfterCommit([&service = call_.service, points = next_.save_points] {
        service.settings.save_points = points;
        service.saves->Wake();
      });
      Log(LogLevel::kInfo, fmt::format("save was changed to '{}' with CONFIG SET by user {}",
                                       next_.save_points.ToString(), call_.user().name));
    }
    if (turns_append_only_on_) KeepAppendOnlyFiles();
    GivenValues& ignored = call_.service.settings.ignored;
    for (const auto& given : next_.ignored.All()) {
      const std::string_view name = given.first;
      call_.OnRollback([&ignored, name, before = ignored.Get(name)] { ignored.Set(name, before); });
      ignored.Set(name, given.second);
      Log(LogLevel::kInfo,
          fmt::format("CONFIG SET {} by user {} is ignored, because it only tunes Redis", name,
                      call_.user().name));
    }
    for (const std::string& warning : next_.warnings) Log(LogLevel::kWarning, warning);
  }

 private:
  // The user will next put `appendonly yes` into redis.conf, and Redis would then start empty
  // without those files. Keeping them after a later `no` does no harm.
  void KeepAppendOnlyFiles() const {
    const Settings& settings = call_.service.settings;
    if (!settings.starts_like_redis || settings.appendonly == kAppendOnlyYes) return;
    call_.AfterCommit([&service = call_.service] {
      service.settings.appendonly = kAppendOnlyYes;
      service.saves->Request(Saves::Cause::kBackgroundSave);
    });
    Log(LogLevel::kInfo,
        "appendonly was changed to yes with CONFIG SET by user " + call_.user().name);
  }

  static Status CheckIsLive(std::string_view name, Setting::Changes changes) {
    if (changes == Setting::Changes::kAnyTime) return OkStatus();
    const bool at_start = changes == Setting::Changes::kAtStart;
    return InvalidArgument(fmt::format("{} cannot be changed by CONFIG SET: it is read {}", name,
                                       at_start ? "only at startup" : "at startup and on SIGHUP"));
  }

  Status AddDirective(const DirectiveSpec& directive, const std::string& value) {
    const std::string_view name = directive.name;
    if (IsAccessDirective(name)) return CheckAccessDirectiveUnchanged(call_.service, name, value);
    if (name == "appendonly") turns_append_only_on_ = protocol::Is(value, "yes");
    // A client may repeat a value that cannot change, or that results from several limits.
    const Setting* const option = OptionSetBy(directive);
    const bool may_repeat = option == nullptr || option->changes != Setting::Changes::kAnyTime ||
                            name == "maxclients" || name == "proto-max-bulk-len";
    const bool is_current = ShownDirective(call_, directive) == value;
    if (is_current && may_repeat) return OkStatus();
    if (name == "include" || name == "databases")
      return CheckIsLive(name, Setting::Changes::kAtStart);

    const std::uint64_t request_size = next_.max_request_size;
    RETURN_IF_ERROR(ApplyDirective(next_, directive, std::span(&value, 1)));
    if (option == nullptr) return CheckRequiredReplicas(next_);
    // These only affect a load, but Redis's clients may set them at any time.
    if (name == "appendonly" || name.starts_with("aof-load-")) {
      next_.ignored.Set(name, value);
      return OkStatus();
    }
    RETURN_IF_ERROR(CheckIsLive(name, option->changes));
    if (option->number == &Settings::max_value_size && next_.max_request_size != request_size)
      changed_.push_back(FindSetting("max-request-size").value());
    // A client may confirm that eviction is off even where a cluster could not store that.
    Status noted = NoteChanged(*option);
    const bool is_refused = !noted.ok() && noted.error().code() == Code::kInvalidArgument;
    return is_refused && is_current && name.starts_with("maxmemory") ? OkStatus() : noted;
  }

  Status NoteChanged(const Setting& setting) {
    if (IsStoredOption(setting) && !IsStoredAfterUpgrade(call_, setting))
      RETURN_IF_ERROR(WriteStoredOption(call_, setting, setting.Get(next_)));
    changed_.push_back(&setting);
    return OkStatus();
  }

  void Log(LogLevel level, std::string text) const {
    call_.AfterCommit([&logger = call_.service.logger, level, line = std::move(text)] {
      logger.Log(level, line);
    });
  }

  Call& call_;
  Settings next_;
  std::vector<const Setting*> changed_;
  bool turns_append_only_on_ = false;
};

Status ConfigSet(Call& call) {
  ConfigChange change(call);
  for (std::size_t i = 2; i < call.args.size(); i += 2)
    RETURN_IF_ERROR(change.Add(call.args[i], std::string(call.args[i + 1])));
  RETURN_IF_ERROR(change.KeepEvictionConfined());
  change.Apply();
  return call.ReplyOk();
}

Status Config(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (subcommand == "get") return ConfigGet(call);
  if (UserChangeOf(*call.command.spec, call.args)) return RunUserChange(call);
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

}  // namespace

std::span<const CommandRow> ConfigCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "config",
        .arity = -2,
        .route = kSession,
        .run = Config,
        .flags = kInMulti | kThisNode},
       {.syntax = "subcommand [argument ...]",
        .summary = "Reads and changes options.",
        .cost = "O(1)"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
