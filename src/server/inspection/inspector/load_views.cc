// Implements the routes that show where a server's load comes from: clients and commands.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/scan_budget.h"
#include "inspector/views.h"
#include "service/errors.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::inspector {
namespace {

constexpr std::array<std::string_view, 5> kClientStates = {"blocked", "monitor", "subscribed",
                                                           "transaction", "normal"};

// Returns the first of kClientStates that applies.
std::string_view StateOfClient(const service::ClientInfo& info) {
  const service::ClientActivity& activity = *info.activity;
  if (activity.waits + activity.paused > 0) return "blocked";
  if (info.monitors) return "monitor";
  if (activity.subscribes()) return "subscribed";
  return activity.queued != service::ClientActivity::kNoTransaction ? "transaction" : "normal";
}

bool ClientMentions(const service::ClientInfo& info, const std::string& text) {
  const auto has = [&](const std::string& field) { return field.find(text) != std::string::npos; };
  return has(info.address) || has(info.name) || has(info.user) || has(info.library);
}

std::string ClientJson(const service::ClientInfo& info, std::string_view state,
                       const service::CommandTable& commands, std::uint64_t now) {
  const service::ClientActivity& activity = *info.activity;
  const auto ms_since = [now](std::uint64_t then) {
    return (now - std::min(now, then)) / service::kMillisecond;
  };
  const std::string command = activity.LatestCommand(commands);
  return JsonObject()
      .Add("id", info.id)
      .Add("address", info.address)
      .Add("name", info.name)
      .Add("user", info.user)
      .Add("library", info.library)
      .Add("library_version", info.library_version)
      .Add("db", info.database)
      .Add("state", state)
      .Add("paused", activity.paused != 0)
      .Raw("command", command == "NULL" ? "null" : JsonText(command))
      .Add("age_ms", ms_since(info.since))
      .Add("idle_ms", ms_since(std::max<std::uint64_t>(info.since, activity.received_at)))
      .Add("subscriptions", activity.channels + activity.patterns + activity.shard_channels)
      .Add("unsent_bytes", std::uint64_t{activity.unsent_bytes})
      .Add("memory_bytes", std::uint64_t{activity.memory_bytes})
      .Text();
}

}  // namespace

Reply ClientsView(const Call& call) {
  const service::Service* const running = call.subject().service;
  if (running == nullptr) return server::HttpError(404, "only a server has clients");
  const std::string_view wanted = call.Text("state");
  if (!wanted.empty() && std::count(kClientStates.begin(), kClientStates.end(), wanted) == 0) {
    return service::InvalidArgument(
        "state: expected blocked, monitor, subscribed, transaction or normal");
  }
  ASSIGN_OR_RETURN(const std::string text, call.Bytes("text"));
  ASSIGN_OR_RETURN(const std::uint64_t first, call.Number("cursor", 0));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  ASSIGN_OR_RETURN(ScanBudget budget, call.Budget());
  const std::uint64_t now = running->clock.MonotonicNanos();
  JsonPage page(limit);
  std::optional<std::string> next;
  running->clients.Visit(first, UINT64_MAX, [&](const service::ClientInfo& info) {
    // Each HTTP request, including this one, has a session without a socket while it runs.
    if (info.descriptor < 0) return true;
    if (page.full() || !budget.HasMore()) {
      next = std::to_string(info.id);
      return false;
    }
    budget.CountItem();
    const std::string_view state = StateOfClient(info);
    if ((wanted.empty() || wanted == state) && ClientMentions(info, text))
      page.Add(ClientJson(info, state, running->commands, now));
    return true;
  });
  return JsonReply(budget.Progress(next).Raw("clients", page.Array()));
}

Reply CommandsView(const Call& call) {
  service::Service* const running = call.subject().service;
  if (running == nullptr) return server::HttpError(404, "only a server runs commands");
  std::vector<std::pair<std::uint64_t, std::string>> costs;
  for (const service::CommandSpec& spec : running->commands.all()) {
    const service::CommandMetrics& counters = running->metrics.Of(spec);
    const std::uint64_t calls = counters.calls, rejected = counters.rejected,
                        nanos = counters.nanos;
    if (calls == 0 && rejected == 0 && nanos == 0) continue;
    costs.emplace_back(nanos, JsonObject()
                                  .Add("name", spec.name)
                                  .Add("calls", calls)
                                  .Add("micros", nanos / 1000)
                                  .Add("failed", std::uint64_t{counters.failed})
                                  .Add("rejected", rejected)
                                  .Text());
  }
  std::sort(costs.rbegin(), costs.rend());
  JsonPage page(costs.size());
  for (const auto& [nanos, json] : costs) page.Add(json);
  return JsonReply(JsonObject()
                       .Add("uptime_ms", UptimeMs(running->clock, running->started))
                       .Raw("commands", page.Array()));
}

}  // namespace beachdb::inspector
