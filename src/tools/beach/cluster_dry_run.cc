#include "tools/beach/cluster_dry_run.h"

#include <algorithm>
#include <cstdint>
#include <future>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "base/try.h"
#include "text/numbers.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {
namespace {

constexpr std::uint64_t kWatchedSeconds = 10;

std::string DryRunText(nlohmann::json& value) {
  return value.is_string() ? EscapeBytes(value.get<std::string>(), 400) : value.dump();
}

std::uint64_t DryRunCount(const nlohmann::json& value) {
  return value.is_number_unsigned() ? value.get<std::uint64_t>() : 0;
}

Result<std::string> AskOtherMember(Common common, std::string address,
                                   const Client::Words& request) {
  constexpr std::uint32_t kDryRunTimeoutMs = 30'000;
  common.server = std::move(address);
  ASSIGN_OR_RETURN(const std::unique_ptr<Remote> member, Remote::Connect(common, kDryRunTimeoutMs));
  return member->AskText(request);
}

// Returns a time in the largest unit of which it has at least two.
std::string DryRunDuration(std::uint64_t seconds) {
  constexpr std::uint64_t kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour;
  if (seconds >= 2 * kDay) return Counted(seconds / kDay, "day");
  if (seconds >= 2 * kHour) return Counted(seconds / kHour, "hour");
  return seconds >= 2 * kMinute ? Counted(seconds / kMinute, "minute") : Counted(seconds, "second");
}

struct DryRunFindings {
  // Adds the reply of one member.
  Status Add(const Result<std::string>& reply) {
    RETURN_IF_ERROR(reply);
    ASSIGN_OR_RETURN(nlohmann::json report, ParseReport(*reply));
    ++members;
    requests += DryRunCount(report["requests"]);
    counted_seconds = std::min(counted_seconds, DryRunCount(report["counted_seconds"]));
    for (nlohmann::json& finding : report["refused"]) Merge(finding, refused);
    for (nlohmann::json& finding : report["pipelines"]) Merge(finding, pipelines);
    return OkStatus();
  }

  // Findings of the same kind keep the example of the one that was seen last.
  void Merge(nlohmann::json& finding, nlohmann::json& list) const {
    // A finished migration sends no more requests, and the server refuses an unfinished one.
    if (!finding.is_object() ||
        (finding.contains("command") && finding["command"] == "beach.follow"))
      return;
    const std::uint64_t seconds_ago = DryRunCount(finding["seconds_ago"]);
    if (seconds_ago >= since) return;
    finding["seconds_ago"] = seconds_ago;
    for (nlohmann::json& known : list) {
      const auto differs = [&](const char* name) {
        return finding.contains(name) && known[name] != finding[name];
      };
      if (differs("command") || differs("database") || differs("reason")) continue;
      if (seconds_ago < DryRunCount(known["seconds_ago"])) known.swap(finding);
      for (const char* name : {"count", "open"}) {
        if (finding.contains(name))
          known[name] = DryRunCount(known[name]) + DryRunCount(finding[name]);
      }
      return;
    }
    list.push_back(finding);
  }

  std::uint64_t since;                    // Older findings are ignored.
  std::uint64_t counted_seconds = since;  // All members have counted for this long.
  std::uint64_t members = 0;
  std::uint64_t requests = 0;
  nlohmann::json refused = nlohmann::json::array();
  nlohmann::json pipelines = nlohmann::json::array();
  Status completeness = OkStatus();  // names a member that has not answered
};

// Describes when a finding was last seen, with an example request and the client that sent it.
std::string DryRunSighting(nlohmann::json& finding) {
  const std::uint64_t open = DryRunCount(finding["open"]);
  return fmt::format(
      "{}. The client {} sent: {}",
      open > 0 ? "It is in progress for " + Counted(open, "client")
               : "It was last seen " + DryRunDuration(DryRunCount(finding["seconds_ago"])) + " ago",
      DryRunText(finding["client"]), DryRunText(finding["example"]));
}

void PrintDryRunPipelines(nlohmann::json& pipelines, Console& console) {
  if (pipelines.empty()) return;
  console.WriteLine("Warning: these pipelines would wait for a commit whenever the shard changes:");
  for (nlohmann::json& finding : pipelines) {
    console.WriteLine(fmt::format("- A pipeline with writes changed slots in database {}, {}. {}",
                                  DryRunText(finding["database"]),
                                  Counted(DryRunCount(finding["count"]), "time"),
                                  DryRunSighting(finding)));
  }
  console.WriteLine(
      "If they need their order only within each slot, set the option pipeline-order to slot, or "
      "let their clients send BEACH.ORDER SLOT.");
}

void PrintRefusedRequests(DryRunFindings& findings, Console& console) {
  for (nlohmann::json& finding : findings.refused) {
    console.WriteLine(fmt::format(
        "- {} in database {}, {}, because {}. {}", DryRunText(finding["command"]),
        DryRunText(finding["database"]), Counted(DryRunCount(finding["count"]), "time"),
        finding["reason"] == "cross-slot" ? "it spans slots" : "no node would have all data",
        DryRunSighting(finding)));
  }
  if (!findings.refused.empty()) {
    console.WriteLine(
        "Give the keys of each such request one {hash tag}, or leave their database whole.\n"
        "To ignore the requests from before a correction, add --since with a time, such as 2h.");
  }
}

void PrintDryRunFindings(DryRunFindings& findings, Console& console) {
  console.WriteLine(fmt::format(
      "Checked all requests of the last {} on {}, including {} in the last ten seconds. {}",
      DryRunDuration(findings.counted_seconds), Counted(findings.members, "member"),
      Grouped(findings.requests),
      findings.refused.empty() ? "A sharded cluster would refuse none."
                               : "A sharded cluster would refuse these:"));
  PrintRefusedRequests(findings, console);
  PrintDryRunPipelines(findings.pipelines, console);
  console.WriteLine(
      "The dry run cannot see the undeclared keys of scripts, or the keys that SORT looks up.\n"
      "Nothing has changed. To turn sharding on, which cannot be undone, add --yes.");
}

std::string DryRunJson(const DryRunFindings& findings) {
  return nlohmann::json{{"members", findings.members},
                        {"requests", findings.requests},
                        {"refused", findings.refused},
                        {"pipelines", findings.pipelines},
                        {"counted_seconds", findings.counted_seconds}}
      .dump();
}

Result<nlohmann::json> AskClusterStatus(const AskNode& ask) {
  ASSIGN_OR_RETURN(const std::string text, ask({"BEACH.CLUSTER", "STATUS", "JSON"}));
  return ParseReport(text);
}

// Sends `request` to all members that `status` lists, and merges their replies.
Result<DryRunFindings> AskAllMembers(const Common& common, const AskNode& ask,
                                     nlohmann::json& status, const Client::Words& request,
                                     std::uint64_t since) {
  Common login = common;
  login.client.tls = login.client.tls || common.server.starts_with("rediss://");
  std::vector<std::pair<std::string, std::future<Result<std::string>>>> others;
  for (nlohmann::json& member : status["members"]) {
    if (!member.is_object() || member["id"] == status["node"]) continue;
    const std::string address = DryRunText(member["client_address"]);
    others.emplace_back(address,
                        std::async(std::launch::async, AskOtherMember, login, address, request));
  }
  DryRunFindings findings{std::max(since, kWatchedSeconds)};
  RETURN_IF_ERROR(findings.Add(ask(request)));
  for (auto& [address, reply] : others) {
    const Status added = findings.Add(reply.get());
    if (added.ok() || !findings.completeness.ok()) continue;
    findings.completeness = added.error().WithContext(
        fmt::format("the list is incomplete, because the member {} was not watched: ", address));
  }
  return findings;
}

}  // namespace

Outcome PrintShardingDryRun(const Common& common, const AskNode& ask, const Client::Words& request,
                            std::uint64_t since, Console& console) {
  ASSIGN_OR_RETURN(nlohmann::json status, AskClusterStatus(ask));
  Client::Words dry_run = request;
  dry_run.emplace_back("DRY-RUN");
  ASSIGN_OR_RETURN(DryRunFindings findings, AskAllMembers(common, ask, status, dry_run, since));
  if (common.json) {
    console.WriteLine(DryRunJson(findings));
  } else {
    PrintDryRunFindings(findings, console);
  }
  RETURN_IF_ERROR(console.Flush());
  RETURN_IF_ERROR(findings.completeness);
  return findings.refused.empty() ? kExitDone : kExitNotFound;
}

Status CheckNoRequestIsRefused(const Common& common, const AskNode& ask,
                               const Client::Words& request, std::uint64_t since,
                               Console& console) {
  ASSIGN_OR_RETURN(nlohmann::json status, AskClusterStatus(ask));
  if (status["sharding"].is_object()) return OkStatus();
  Client::Words dry_run = request;
  dry_run.insert(dry_run.end(), {"DRY-RUN", "NOW"});
  Result<DryRunFindings> findings = AskAllMembers(common, ask, status, dry_run, since);
  // A node of release 0.5.0 cannot answer at once.
  if (!findings.ok() || !findings->completeness.ok()) {
    dry_run.pop_back();
    findings = AskAllMembers(common, ask, status, dry_run, since);
  }
  RETURN_IF_ERROR(findings);
  if (findings->refused.empty()) {
    return std::move(findings->completeness)
        .WithContext("the cluster was not sharded (--force skips the check of its requests): ");
  }
  if (common.json) {
    console.WriteLine(DryRunJson(*findings));
  } else {
    PrintRefusedRequests(*findings, console);
  }
  return Error(Code::kConflict,
               "the cluster was not sharded, because it would then refuse the listed requests for "
               "good; correct their clients, or add --force to accept that");
}

}  // namespace beachdb::tools
