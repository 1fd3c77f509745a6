#include "tools/beach/cluster_dry_run.h"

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

struct DryRunFindings {
  // Adds the reply of one member. Findings of the same kind keep their first example.
  Status Add(const Result<std::string>& reply) {
    RETURN_IF_ERROR(reply);
    ASSIGN_OR_RETURN(nlohmann::json report, ParseReport(*reply));
    ++members;
    requests += DryRunCount(report["requests"]);
    for (nlohmann::json& finding : report["refused"]) {
      if (finding.is_object()) Merge(finding);
    }
    return OkStatus();
  }

  void Merge(nlohmann::json& finding) {
    for (nlohmann::json& known : refused) {
      if (known["command"] != finding["command"] || known["database"] != finding["database"] ||
          known["reason"] != finding["reason"])
        continue;
      known["count"] = DryRunCount(known["count"]) + DryRunCount(finding["count"]);
      return;
    }
    refused.push_back(finding);
  }

  std::uint64_t members = 0;
  std::uint64_t requests = 0;
  nlohmann::json refused = nlohmann::json::array();
};

void PrintDryRunFindings(DryRunFindings& findings, Console& console) {
  console.WriteLine(
      fmt::format("Watched {} on {} for ten seconds. {}", Counted(findings.requests, "request"),
                  Counted(findings.members, "member"),
                  findings.refused.empty() ? "A sharded cluster would refuse none."
                                           : "A sharded cluster would refuse these:"));
  for (nlohmann::json& finding : findings.refused) {
    console.WriteLine(fmt::format(
        "- {} in database {}, {}, because {}. The client {} sent: {}",
        DryRunText(finding["command"]), DryRunText(finding["database"]),
        Counted(DryRunCount(finding["count"]), "time"),
        finding["reason"] == "cross-slot" ? "it spans slots" : "no node would have all data",
        DryRunText(finding["client"]), DryRunText(finding["example"])));
  }
  if (!findings.refused.empty()) {
    console.WriteLine(
        "Give the keys of each such request one {hash tag}, or leave their database whole.");
  }
  console.WriteLine(
      "The dry run cannot see the undeclared keys of scripts, or the keys that SORT looks up.\n"
      "Nothing has changed. To turn sharding on, which cannot be undone, add --yes.");
}

}  // namespace

Outcome PrintShardingDryRun(const Common& common, const AskNode& ask, const Client::Words& request,
                            Console& console) {
  ASSIGN_OR_RETURN(const std::string status_text, ask({"BEACH.CLUSTER", "STATUS", "JSON"}));
  ASSIGN_OR_RETURN(nlohmann::json status, ParseReport(status_text));
  Common login = common;
  login.client.tls = login.client.tls || common.server.starts_with("rediss://");
  std::vector<std::pair<std::string, std::future<Result<std::string>>>> others;
  for (nlohmann::json& member : status["members"]) {
    if (!member.is_object() || member["id"] == status["node"]) continue;
    const std::string address = DryRunText(member["client_address"]);
    others.emplace_back(address,
                        std::async(std::launch::async, AskOtherMember, login, address, request));
  }
  DryRunFindings findings;
  RETURN_IF_ERROR(findings.Add(ask(request)));
  Status completeness = OkStatus();
  for (auto& [address, reply] : others) {
    const Status added = findings.Add(reply.get());
    if (added.ok() || !completeness.ok()) continue;
    completeness = added.error().WithContext(
        fmt::format("the list is incomplete, because the member {} was not watched", address));
  }
  if (common.json) {
    const nlohmann::json report = {{"members", findings.members},
                                   {"requests", findings.requests},
                                   {"refused", findings.refused}};
    console.WriteLine(report.dump());
  } else {
    PrintDryRunFindings(findings, console);
  }
  RETURN_IF_ERROR(console.Flush());
  RETURN_IF_ERROR(completeness);
  return findings.refused.empty() ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
