#include "inspector/routes.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "inspector/call.h"
#include "inspector/page.h"
#include "inspector/views.h"
#include "service/errors.h"

namespace beachdb::inspector {
namespace {

using server::HttpWork;

// The right that a route needs. With kUser, a route that shows keys checks each key itself.
enum class Needs : std::uint8_t { kUser, kAllKeys, kAdmin };

struct InspectorRoute {
  std::string_view name;
  Needs needs;
  HttpWork work;
  Reply (*view)(const Call&);
  std::array<std::string_view, 10> parameters = {};
};

// clang-format off
constexpr InspectorRoute kInspectorRoutes[] = {
    {"session",   Needs::kUser,    HttpWork::kMonitor, SessionView},
    {"overview",  Needs::kUser,    HttpWork::kMonitor, OverviewView},
    {"samples",   Needs::kUser,    HttpWork::kMonitor, SamplesView},
    {"cluster",   Needs::kUser,    HttpWork::kMonitor, ClusterView},
    {"commands",  Needs::kUser,    HttpWork::kMonitor, CommandsView},
    {"clients",   Needs::kAdmin,   HttpWork::kMonitor, ClientsView,   {"state", "text", "order", "cursor", "limit", "examine"}},
    {"slowlog",   Needs::kAdmin,   HttpWork::kMonitor, SlowLogView,   {"after"}},
    {"tree",      Needs::kAllKeys, HttpWork::kInspect, TreeView,      {"version"}},
    {"events",    Needs::kAllKeys, HttpWork::kInspect, EventsView,    {"cursor"}},
    {"table",     Needs::kAllKeys, HttpWork::kInspect, TableView,     {"number"}},
    {"blocks",    Needs::kAdmin,   HttpWork::kInspect, BlocksView,    {"number", "cursor", "limit"}},
    {"entries",   Needs::kAdmin,   HttpWork::kInspect, EntriesView,   {"number", "block", "cursor", "limit"}},
    {"bytes",     Needs::kAdmin,   HttpWork::kInspect, BytesView,     {"number", "part", "cursor", "limit"}},
    {"databases", Needs::kUser,    HttpWork::kInspect, DatabasesView, {"examine"}},
    {"keys",      Needs::kUser,    HttpWork::kInspect, KeysView,      {"db", "prefix", "delimiter", "cursor", "limit"}},
    {"search",    Needs::kUser,    HttpWork::kInspect, SearchView,    {"db", "prefix", "pattern", "or_pattern", "type", "cursor", "limit", "examine"}},
    {"usage",     Needs::kUser,    HttpWork::kInspect, UsageView,     {"db", "prefix", "pattern", "or_pattern", "type", "delimiter", "sample", "cursor", "limit", "examine"}},
    {"hottest",   Needs::kUser,    HttpWork::kInspect, HottestView,   {"db", "prefix", "pattern", "or_pattern", "type", "start", "cursor", "limit", "examine"}},
    {"value",     Needs::kUser,    HttpWork::kInspect, ValueView,     {"db", "key", "reverse", "cursor", "limit"}},
    {"document",  Needs::kUser,    HttpWork::kInspect, DocumentView,  {"db", "key", "path", "cursor", "limit"}},
    {"groups",    Needs::kUser,    HttpWork::kInspect, GroupsView,    {"db", "key", "cursor", "limit"}},
    {"consumers", Needs::kUser,    HttpWork::kInspect, ConsumersView, {"db", "key", "group", "cursor", "limit"}},
    {"pending",   Needs::kUser,    HttpWork::kInspect, PendingView,   {"db", "key", "group", "reverse", "cursor", "limit"}},
    {"queues",    Needs::kUser,    HttpWork::kInspect, QueuesView,    {"cursor", "limit", "examine"}},
    {"indexes",   Needs::kUser,    HttpWork::kInspect, IndexesView,   {"cursor", "limit"}},
    {"failures",  Needs::kUser,    HttpWork::kInspect, FailuresView,  {"db", "index", "cursor", "limit", "examine"}},
    {"history",   Needs::kUser,    HttpWork::kInspect, HistoryView,   {"db", "key"}},
    {"archive",   Needs::kUser,    HttpWork::kMonitor, ArchivedWritesView, {"db", "key", "cursor", "limit"}},
    {"explain",   Needs::kAllKeys, HttpWork::kInspect, ExplainView,   {"db", "key"}},
};
// clang-format on

const InspectorRoute* FindRoute(std::string_view path) {
  if (!path.starts_with(kApiPath)) return nullptr;
  for (const InspectorRoute& route : kInspectorRoutes) {
    if (route.name == path.substr(kApiPath.size())) return &route;
  }
  return nullptr;
}

// A user with the ACL rules of Redis needs the commands that would show the same.
Status CheckRulesOfRoute(const InspectorRoute& route, const service::User& user) {
  if (route.name == "session") return OkStatus();
  if (route.work == HttpWork::kMonitor && route.name != "archive") return user.CheckRule("info");
  RETURN_IF_ERROR(user.CheckRule("select"));
  return user.CheckRule("beach.stored");
}

Reply RunRoute(const InspectorRoute& route, const Call& call, const server::HttpRequest& request) {
  RETURN_IF_ERROR(CheckRulesOfRoute(route, call.user()));
  if (route.needs == Needs::kAdmin) RETURN_IF_ERROR(call.RequireAdmin());
  if (route.needs == Needs::kAllKeys)
    RETURN_IF_ERROR(call.user().Check(service::Right::kRead, service::KeyRange()));
  for (const auto& [name, value] : request.query) {
    // The server has used this parameter to choose the subject.
    if (name == "shard" && call.subject().shard != nullptr) continue;
    if (name.empty() || std::count(route.parameters.begin(), route.parameters.end(), name) == 0)
      return service::InvalidArgument("no such parameter: " + EscapeBytes(name));
  }
  if (route.work == HttpWork::kInspect) RETURN_IF_ERROR(call.subject().db);
  return route.view(call);
}

}  // namespace

server::HttpResponse Respond(const Subject& subject, const service::User& user,
                             const server::HttpRequest& request) {
  const InspectorRoute* route = FindRoute(request.path);
  if (route == nullptr)
    return server::HttpError(404, "no such route: see docs/internals/http-inspector.md");
  Reply reply = RunRoute(*route, Call(subject, user, request), request);
  return reply.ok() ? *std::move(reply) : server::HttpError(reply.error());
}

HttpWork WorkOf(std::string_view path) {
  const InspectorRoute* route = FindRoute(path);
  return route != nullptr ? route->work : HttpWork::kMonitor;
}

bool MayUseAnyReplica(const server::HttpRequest& request) {
  const InspectorRoute* route = FindRoute(request.path);
  if (route == nullptr || route->work != HttpWork::kInspect) return false;
  // The other routes show the files of one replica, and so do the raw keys.
  const bool shows_keys = route->needs == Needs::kUser || route->name == "explain";
  return shows_keys && request.Parameter("db") != "raw";
}

std::vector<std::string_view> RouteNames() {
  std::vector<std::string_view> names;
  for (const InspectorRoute& route : kInspectorRoutes) names.push_back(route.name);
  return names;
}

}  // namespace beachdb::inspector
