#include "daemon/flag_keeper.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/source_support.h"
#include "base/strings.h"
#include "base/try.h"
#include "daemon/shard_call.h"
#include "server_base/codec.h"
#include "server_base/time_stamp.h"
#include "service/errors.h"
#include "service/time_units.h"
#include "service/write/own_writes.h"

namespace beachdb::server {
namespace {

using OptionSource = service::StoredOptions::Source;

// Adds the flags of all nodes that may lead, and returns false if it is too early to know them.
bool AddFlagsOfVoters(const cluster::ClusterStatus& status, bool is_sharded,
                      service::FlagSituation& situation) {
  constexpr std::uint64_t kFirstReportMsMax = 5000;
  bool is_member = false;
  for (const cluster::MemberStatus& node : status.members) {
    if (node.member.id == status.self) {
      is_member = true;
      situation.voters.push_back(situation.flags);
      continue;
    }
    if (!node.member.voter && !is_sharded) continue;
    if (!node.report && node.silent_ms < kFirstReportMsMax) return false;
    const bool has_flags =
        node.report && node.report->protocol_version >= cluster::kStoredFlagsVersion;
    // The cluster version can rise before the first report of the last upgraded node arrives.
    if (node.live && node.report && !has_flags && status.version >= cluster::kStoredFlagsVersion)
      return false;
    situation.has_silent_voter |= !node.live || !has_flags;
    // Release 0.5.0 reports some of its values in force instead of its flags.
    if (has_flags || (node.report && !node.report->options.empty()))
      situation.voters.push_back(service::OptionMapOf(node.report->options));
  }
  return is_member && status.applied_index != 0;
}

// Returns the values of the options without a record. Until the cluster may store the stream-idmp
// options, each node has its own.
std::vector<service::OptionValue> UnstoredValues(const service::FlagSituation& situation,
                                                 bool may_store) {
  const service::OptionMap own = service::SafestOptions({situation.flags});
  std::vector<service::OptionValue> list;
  for (const auto& [name, value] : service::SafestOptions(situation.voters))
    list.push_back({name, !may_store && name.starts_with("stream-idmp") ? own.at(name) : value});
  return list;
}

}  // namespace

FlagKeeper::FlagKeeper(service::Service& service, net::Network& network)
    : service_(service), network_(network) {
  options_.SetFlags(service::FlagsOf(service.settings));
}

void FlagKeeper::ApplyBeforeServing() { Advance(&FlagKeeper::StoreDirectly); }

Status FlagKeeper::Start() {
  constexpr std::uint64_t kAttemptInterval = 100 * service::kMillisecond;
  if (is_settled_) return OkStatus();
  const auto keep_advancing = [this] {
    while (!is_settled_ && !stopping_) {
      timer_->AwaitWake(kAttemptInterval);
      if (!stopping_) Advance(&FlagKeeper::StoreByCommand);
    }
  };
  ASSIGN_OR_RETURN(timer_, network_.NewPoller());
  ASSIGN_OR_RETURN(thread_, network_.Start("beachd-flags", keep_advancing));
  return OkStatus();
}

Status FlagKeeper::Reload(const service::Settings& settings) {
  Stop();
  options_.SetFlags(service::FlagsOf(settings));
  has_logged_ = false;
  next_warning_at_ = 0;
  Advance(&FlagKeeper::StoreByCommand);
  return Start();
}

void FlagKeeper::Stop() {
  if (thread_ == nullptr) return;
  stopping_ = true;
  timer_->Wake();
  thread_.reset();
  timer_.reset();
  stopping_ = false;
}

void FlagKeeper::Advance(Store store) {
  constexpr std::uint64_t kWarningInterval = 600 * service::kSecond;
  const Result<bool> settled = Settle(store);
  is_settled_ = settled.ok() && *settled;
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (settled.ok() || now < next_warning_at_) return;
  next_warning_at_ = now + kWarningInterval;
  service_.logger.Warning("storing the flags has failed, and is retried: " +
                          settled.error().message());
}

Result<bool> FlagKeeper::Settle(Store store) {
  if (!service_.ready()) return false;
  service::FlagSituation situation{
      .stored = service::OptionMapOf(options_.ValuesFrom(OptionSource::kRecord)),
      .flags = options_.flags()};
  bool may_store = true;
  if (service_.cluster != nullptr) {
    const std::shared_ptr<const cluster::ClusterStatus> status = service_.cluster->status();
    if (!AddFlagsOfVoters(*status, service_.is_sharded(), situation)) return false;
    may_store = status->version >= cluster::kStoredFlagsVersion;
    if (situation.stored.size() < std::size(service::kStoredOptionNames))
      options_.Merge(OptionSource::kNode, UnstoredValues(situation, may_store));
  }
  RETURN_IF_ERROR(ReadMemory());
  if (!may_store) {
    RETURN_IF_ERROR(Remember(remembered_.value_or(situation.flags)));
    LogOutcome(situation, {});
    return false;
  }

  situation.remembered = remembered_;
  service::FlagPlan plan = service::PlanFlags(situation);
  Updates updates;
  if (has_unwritten_values_) {
    for (const auto& [name, value] : situation.stored) updates.push_back({{name, value}, value});
  }
  updates.insert(updates.end(), plan.updates.begin(), plan.updates.end());
  if (!updates.empty()) {
    ASSIGN_OR_RETURN(const bool is_stored, (this->*store)(updates));
    if (!is_stored) return false;
    has_unwritten_values_ = false;
  }
  LogOutcome(situation, plan);
  RETURN_IF_ERROR(Remember(plan.remembered));
  return plan.waiting.empty();
}

// A node that has joined a cluster has another database, on which its earlier flags have not acted.
Status FlagKeeper::ReadMemory() {
  if (!database_.empty()) return OkStatus();
  const service::Shard& root = service_.shard();
  ASSIGN_OR_RETURN(std::string database, archive::ReadDatabaseUuid(root.db));
  ASSIGN_OR_RETURN(view_, root.db.fs().Enter(root.directory));
  Result<std::optional<RememberedFlags>> read = ReadFlagFile(*view_, root.directory);
  if (!read.ok()) {
    if (read.error().code() != Code::kCorruption) return read.error();
    service_.logger.Warning(read.error().message() + "; all flags count as unchanged");
  } else if (*read && (*read)->database == database) {
    remembered_ = std::move((*read)->flags);
  }
  database_ = std::move(database);
  return OkStatus();
}

// The flags must not act a second time while the file cannot be written.
Status FlagKeeper::Remember(const service::OptionMap& flags) {
  if (std::exchange(remembered_, flags) != flags) is_file_outdated_ = true;
  if (!is_file_outdated_) return OkStatus();
  const service::Shard& root = service_.shard();
  RETURN_IF_ERROR(WriteFlagFile(*view_, root.directory, {database_, flags}));
  is_file_outdated_ = false;
  return OkStatus();
}

Result<bool> FlagKeeper::StoreDirectly(const Updates& updates) {
  service::Shard& shard = service_.shard();
  WriteBatch batch;
  std::vector<service::OptionValue> values;
  for (const service::OptionUpdate& update : updates) {
    RETURN_IF_ERROR(batch.Put(service::KeyOfStoredOption(update.option.name), update.option.value));
    values.push_back(update.option);
  }
  service::MarkOwnWrite(shard, batch);
  if (shard.archive != nullptr)
    RETURN_IF_ERROR(batch.Delete(TimeStampKey(service_.clock.WallMicros() / 1000)));
  batch.CountAsDeletion();  // A full disk accepts it then.
  options_.Merge(OptionSource::kRecord, values);
  has_unwritten_values_ = true;
  RETURN_IF_ERROR(shard.db.Current()->Write(batch, {Durability::kSync}));
  return true;
}

Result<bool> FlagKeeper::StoreByCommand(const Updates& updates) {
  const std::string encoded = cluster::Encode(updates);
  ShardCall call(FirstShard(service_),
                 std::array<std::string_view, 3>{"beach.shared", "options", encoded});
  const Result<Answer> answer = call.Await(stopping_);
  if (answer.ok()) return answer->integer == 1;
  const bool is_passing = answer.error().code() == Code::kBusy ||
                          answer.error().message().starts_with(service::kUnknownOutcome);
  return is_passing ? Result(false) : answer.error();
}

void FlagKeeper::LogOutcome(const service::FlagSituation& situation,
                            const service::FlagPlan& plan) {
  service::OptionMap stored = situation.stored;
  for (const auto& [option, before] : plan.updates) {
    stored[option.name] = option.value;
    if (!before || before == option.value) continue;
    service_.logger.Info(fmt::format("{} was changed from '{}' to '{}', because its flag is {}",
                                     option.name, EscapeBytes(*before), EscapeBytes(option.value),
                                     service::DescribeFlag(situation.flags, option.name)));
  }
  if (std::exchange(has_logged_, true)) return;
  for (const std::string& name : plan.waiting) {
    stored.erase(name);
    service_.logger.Warning(fmt::format(
        "the flag {} is {}, which may delete more, so it applies once all voters have the same "
        "flags; CONFIG SET changes the option at once",
        name, service::DescribeFlag(situation.flags, name)));
  }
  const auto differences = service::DescribeOverriddenFlags(stored, situation.flags);
  if (!differences) return;
  const bool overrides_flag = std::ranges::any_of(stored, [&](const auto& option) {
    return situation.flags.contains(option.first) &&
           service::FlagDiffers(situation.flags, option.first, option.second);
  });
  service_.logger.Log(overrides_flag ? LogLevel::kWarning : LogLevel::kInfo, *differences);
}

}  // namespace beachdb::server
