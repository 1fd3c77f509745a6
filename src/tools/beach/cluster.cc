#include "tools/beach/cluster.h"

#include <algorithm>
#include <cctype>
#include <memory>
#include <string_view>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/json_object.h"
#include "base/try.h"
#include "base/utf8.h"
#include "history/command_text.h"
#include "io/clock.h"
#include "text/numbers.h"
#include "tools/beach/cluster_dry_run.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {
namespace {

constexpr std::uint32_t kClusterStatusTimeoutMs = 5000;
constexpr std::uint64_t kClusterPollNanos = 50'000'000;
// A status rests on earlier reports, so it may still show a node that has just stopped.
constexpr std::uint64_t kStableHealthNanos = 300'000'000;

// Sends requests to a node. It connects at the first request, unless a repl session already has a
// connection, so that `status --wait` can start before the node does.
class NodeConnection {
 public:
  NodeConnection(const Common& common, std::uint32_t deadline_ms)
      : common_(common), deadline_ms_(deadline_ms) {}

  // Returns the text of the node's reply, without trailing newlines.
  Result<std::string> Ask(const Client::Words& words) {
    if (common_.server.empty()) {
      return Error(Code::kInvalidArgument,
                   "this command needs a running node: pass its address with --connect HOST:PORT");
    }
    if (common_.remote == nullptr && own_ == nullptr) {
      ASSIGN_OR_RETURN(own_, Remote::Connect(common_, deadline_ms_));
    }
    ASSIGN_OR_RETURN(std::string text, (own_ != nullptr ? *own_ : *common_.remote).AskText(words));
    while (text.ends_with('\n')) text.pop_back();
    return text;
  }

 private:
  const Common& common_;
  const std::uint32_t deadline_ms_;
  std::unique_ptr<Remote> own_;
};

// Returns the options with which this command has reached the cluster, each with a space after it.
std::string ConnectionOptions(const Common& common) {
  const ClientOptions& client = common.client;
  std::string options;
  const auto add = [&](std::string_view name, const std::string& value) {
    if (!value.empty()) options += fmt::format("--{} {} ", name, history::ShellWord(value));
  };
  add("connect", common.server);
  if (client.user != ClientOptions().user) add("user", client.user);
  add("password-file", common.password_file);
  if (client.tls) options += "--tls ";
  add("tls-ca", client.tls_ca);
  add("tls-cert", client.tls_cert);
  add("tls-key", client.tls_key);
  return options;
}

// Inserts `options` into the commands in a node's `text` that need a connection, so that an
// operator can paste them. The node does not know the address and the login of its client.
std::string CompleteRemedies(std::string text, const std::string& options) {
  constexpr std::string_view kProgram = "beach ";
  for (const char* subcommand : {"add", "balance", "compare", "remove", "replace", "shard",
                                 "status", "step-time", "transfer"}) {
    const std::string command = fmt::format("{}cluster {}", kProgram, subcommand);
    for (std::size_t at = text.find(command); at != std::string::npos;
         at = text.find(command, at + command.size())) {
      // A remedy such as "`beach cluster status` on that member" needs another address.
      if (text.compare(at + command.size(), 5, "` on ") == 0) continue;
      text.insert(at + kProgram.size(), options);
      at += options.size();
    }
  }
  return text;
}

struct ClusterHealth {
  std::string report;  // the node's complete report, in the format that will be printed
  bool healthy = false;
  std::uint64_t voters = 0;
  bool balanced = true;  // A cluster that is not sharded has nothing to balance.
};

Result<ClusterHealth> AskHealth(const Common& common, NodeConnection& node) {
  ClusterHealth health;
  ASSIGN_OR_RETURN(health.report, node.Ask({"BEACH.CLUSTER", "STATUS", "JSON"}));
  ASSIGN_OR_RETURN(nlohmann::json report, ParseReport(health.report));
  health.healthy = report["healthy"] == true;
  if (report["sharding"].is_object()) health.balanced = report["sharding"]["balanced"] == true;
  for (nlohmann::json& member : report["members"]) {
    if (member.is_object() && member["voter"] == true) ++health.voters;
  }
  if (!common.json) {
    // The text describes a later moment, and the exit code must not contradict it.
    ASSIGN_OR_RETURN(health.report, node.Ask({"BEACH.CLUSTER", "STATUS"}));
    health.healthy = health.healthy && health.report.starts_with("Healthy");
  }
  return health;
}

// Returns whether a request may succeed later, because the node was unreachable or busy.
bool IsTemporary(const Error& error) {
  return error.code() == Code::kIoError || error.code() == Code::kBusy;
}

// Sends an operation to the node, waits for it without a timeout, and prints the reply.
Outcome RunClusterOperation(const Common& common, std::string_view name, const Client::Words& words,
                            Console& console) {
  const Result<std::string> reply = NodeConnection(common, 0).Ask(words);
  if (!reply.ok()) {
    return Error(reply.error().code(),
                 CompleteRemedies(reply.error().message(), ConnectionOptions(common)));
  }
  console.WriteLine(
      common.json ? JsonObject().Add("operation", name).Bytes("message", *reply).Text() : *reply);
  return kExitDone;
}

// Works like RunClusterOperation, for an operation that --read-only forbids.
Outcome ChangeCluster(const Common& common, std::string_view name, const Client::Words& words,
                      Console& console) {
  if (common.read_only) {
    return Error(Code::kInvalidArgument,
                 "this command changes the cluster: remove --read-only to run it");
  }
  return RunClusterOperation(common, name, words, console);
}

}  // namespace

Outcome PrintClusterStatus(const Common& common, const ClusterArguments& arguments,
                           Console& console) {
  NodeConnection node(common, kClusterStatusTimeoutMs);
  Clock& clock = SystemClock();
  const std::uint64_t start = clock.MonotonicNanos();
  std::uint64_t unhealthy_at = start;
  const auto is_final = [&](const Result<ClusterHealth>& health) {
    const std::uint64_t now = clock.MonotonicNanos();
    if ((now - start) / 1'000'000'000 >= common.wait) return true;
    if (!health.ok() && !IsTemporary(health.error())) return true;
    if (!health.ok() || !health->healthy || health->voters < arguments.voters ||
        (arguments.balanced && !health->balanced))
      unhealthy_at = now;
    return now - unhealthy_at >= kStableHealthNanos;
  };
  Result<ClusterHealth> health = AskHealth(common, node);
  while (!is_final(health)) {
    clock.SleepNanos(kClusterPollNanos);
    health = AskHealth(common, node);
  }
  if (!health.ok()) return health.error();

  if (common.json) {
    const std::string options = ConnectionOptions(common);
    const std::string quoted = IsUtf8(options) ? JsonQuote(options) : JsonText(options);
    console.WriteLine(CompleteRemedies(health->report, quoted.substr(1, quoted.size() - 2)));
  } else {
    console.WriteLine(CompleteRemedies(health->report, ConnectionOptions(common)));
  }
  if (health->voters < arguments.voters) {
    RETURN_IF_ERROR(console.Flush());
    return Error(Code::kConflict, fmt::format("the cluster has {}, but --voters requires {}",
                                              Counted(health->voters, "voter"), arguments.voters));
  }
  if (arguments.balanced && !health->balanced) {
    RETURN_IF_ERROR(console.Flush());
    return Error(Code::kConflict, "the shards are not balanced yet, which --balanced requires");
  }
  return health->healthy ? kExitDone : kExitNotFound;
}

Outcome AddMember(const Common& common, const ClusterArguments& arguments, Console& console) {
  return ChangeCluster(common, "add", {"BEACH.CLUSTER", "ADD", arguments.target}, console);
}

Outcome RemoveMember(const Common& common, const ClusterArguments& arguments, Console& console) {
  Client::Words words = {"BEACH.CLUSTER", "REMOVE", arguments.target};
  if (arguments.force) words.emplace_back("FORCE");
  if (arguments.cancel) words.emplace_back("CANCEL");
  return ChangeCluster(common, "remove", words, console);
}

Outcome ReplaceMember(const Common& common, const ClusterArguments& arguments, Console& console) {
  return ChangeCluster(common, "replace", {"BEACH.CLUSTER", "REPLACE", arguments.target}, console);
}

Outcome TransferLeadership(const Common& common, const ClusterArguments& arguments,
                           Console& console) {
  Client::Words words = {"BEACH.CLUSTER", "TRANSFER"};
  if (!arguments.target.empty()) words.emplace_back(arguments.target);
  if (!arguments.shard.empty()) words.insert(words.end(), {"SHARD", arguments.shard});
  return ChangeCluster(common, "transfer", words, console);
}

Outcome StepClusterTime(const Common& common, const ClusterArguments& arguments, Console& console) {
  Client::Words words = {"BEACH.CLUSTER", "STEP-TIME"};
  if (arguments.force) words.emplace_back("FORCE");
  return ChangeCluster(common, "step-time", words, console);
}

Outcome CompareReplicas(const Common& common, const ClusterArguments& arguments, Console& console) {
  Client::Words words = {"BEACH.CLUSTER", "COMPARE"};
  if (!arguments.shard.empty()) words.insert(words.end(), {"SHARD", arguments.shard});
  return RunClusterOperation(common, "compare", words, console);
}

Outcome ShardCluster(const Common& common, const ClusterArguments& arguments, Console& console) {
  Client::Words words = {"BEACH.CLUSTER", "SHARD"};
  words.insert(words.end(), arguments.hashed_databases.begin(), arguments.hashed_databases.end());
  NodeConnection node(common, 0);
  const auto ask = [&node](const Client::Words& request) { return node.Ask(request); };
  if (!arguments.yes) return PrintShardingDryRun(common, ask, words, arguments.since, console);
  if (!arguments.force && !common.read_only)
    RETURN_IF_ERROR(CheckNoRequestIsRefused(common, ask, words, arguments.since, console));
  return ChangeCluster(common, "shard", words, console);
}

Outcome SplitShard(const Common& common, const ClusterArguments& arguments, Console& console) {
  return ChangeCluster(common, "split", {"BEACH.CLUSTER", "SPLIT", arguments.shard}, console);
}

Outcome MoveShard(const Common& common, const ClusterArguments& arguments, Console& console) {
  return ChangeCluster(
      common, "move",
      {"BEACH.CLUSTER", "MOVE", arguments.shard, arguments.source, arguments.target}, console);
}

Outcome SwitchBalancer(const Common& common, const ClusterArguments& arguments, Console& console) {
  return ChangeCluster(common, "balance", {"BEACH.CLUSTER", "BALANCE", arguments.balance}, console);
}

}  // namespace beachdb::tools
