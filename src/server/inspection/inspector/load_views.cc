// Implements the routes that show where a server's load comes from: clients and commands.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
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

std::string ClientJson(const service::ClientInfo& info, const service::CommandTable& commands,
                       std::uint64_t now) {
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
      .Add("state", StateOfClient(info))
      .Add("paused", activity.paused != 0)
      .Raw("command", command == "NULL" ? "null" : JsonText(command))
      .Add("age_ms", ms_since(info.since))
      .Add("idle_ms", ms_since(std::max<std::uint64_t>(info.since, activity.received_at)))
      .Add("subscriptions", activity.channels + activity.patterns + activity.shard_channels)
      .Add("unsent_bytes", std::uint64_t{activity.unsent_bytes})
      .Add("memory_bytes", std::uint64_t{activity.memory_bytes})
      .Add("commands", std::uint64_t{activity.commands})
      .Add("bytes_received", std::uint64_t{activity.bytes_received})
      .Add("bytes_sent", std::uint64_t{activity.bytes_sent})
      .Text();
}

using ClientTotal = service::RelaxedAtomic service::ClientActivity::*;

// Returns the total that the parameter "order" names, or null for the order of the IDs.
Result<ClientTotal> ClientOrderOf(const Call& call) {
  const std::string_view order = call.Text("order");
  if (order.empty()) return ClientTotal{};
  if (order == "commands") return &service::ClientActivity::commands;
  if (order == "bytes_received") return &service::ClientActivity::bytes_received;
  if (order == "bytes_sent") return &service::ClientActivity::bytes_sent;
  return service::InvalidArgument("order: expected commands, bytes_received or bytes_sent");
}

// Each HTTP request, including the present one, has a session without a socket while it runs.
bool IsConnection(const service::ClientInfo& info) { return info.descriptor >= 0; }

// Returns the IDs of the selected connections, in descending order of `total`.
std::vector<std::uint64_t> RankClients(
    const service::Clients& clients, ClientTotal total,
    const std::function<bool(const service::ClientInfo&)>& is_selected, ScanBudget& budget) {
  struct Ranked {
    std::uint64_t total;
    std::uint64_t id;
  };
  std::vector<Ranked> ranked;
  clients.Visit(0, UINT64_MAX, [&](const service::ClientInfo& info) {
    if (!IsConnection(info)) return true;
    budget.CountItem();
    if (is_selected(info)) ranked.push_back({(*info.activity).*total, info.id});
    return true;
  });
  std::ranges::stable_sort(ranked, std::greater(), &Ranked::total);
  std::vector<std::uint64_t> ids(ranked.size());
  std::ranges::transform(ranked, ids.begin(), &Ranked::id);
  return ids;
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
  ASSIGN_OR_RETURN(const ClientTotal order, ClientOrderOf(call));
  const auto is_selected = [&](const service::ClientInfo& info) {
    return (wanted.empty() || wanted == StateOfClient(info)) && ClientMentions(info, text);
  };
  const std::uint64_t now = running->clock.MonotonicNanos();
  JsonPage page(limit);
  std::optional<std::string> next;
  if (order == nullptr) {
    running->clients.Visit(first, UINT64_MAX, [&](const service::ClientInfo& info) {
      if (!IsConnection(info)) return true;
      if (page.full() || !budget.HasMore()) {
        next = std::to_string(info.id);
        return false;
      }
      budget.CountItem();
      if (is_selected(info)) page.Add(ClientJson(info, running->commands, now));
      return true;
    });
  } else {
    const std::vector<std::uint64_t> ids =
        RankClients(running->clients, order, is_selected, budget);
    std::size_t rank = first;
    for (; rank < ids.size() && !page.full(); ++rank) {
      const service::ClientInfo info = running->clients.InfoOf(ids[rank]);
      if (IsConnection(info)) page.Add(ClientJson(info, running->commands, now));
    }
    if (rank < ids.size()) next = std::to_string(rank);
  }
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
    const bool is_internal = spec.has(service::kServerOnly) || spec.name == "beach.sweep";
    costs.emplace_back(nanos, JsonObject()
                                  .Add("name", spec.name)
                                  .Add("calls", calls)
                                  .Add("micros", nanos / 1000)
                                  .Add("failed", std::uint64_t{counters.failed})
                                  .Add("rejected", rejected)
                                  .Add("internal", is_internal)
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
