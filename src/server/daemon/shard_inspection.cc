#include "daemon/shard_inspection.h"

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "daemon/shard_call.h"
#include "inspector/routes.h"
#include "protocol/words.h"
#include "routing/local_shards.h"

namespace beachdb::server {
namespace {

// The nodes of a cluster with a lower version may lack BEACH.INSPECT.
constexpr std::uint32_t kInspectionVersion = 4;

inspector::Subject SubjectOfShard(const service::Shard& shard) {
  service::Service& service = shard.service;
  return {.fs = shard.db.fs(),
          .clock = service.clock,
          .started = service.started,
          .directory = shard.db.path(),
          .db = shard.db.Current(),
          .service = &service,
          .shard = &shard};
}

// Returns the observer of a shard for which another node must answer, and null for any other
// number.
std::shared_ptr<service::Shard> ObserverToAsk(const service::Service& service,
                                              std::int64_t number) {
  const std::shared_ptr<const service::ShardView> view = service.shard_view();
  if (view == nullptr) return nullptr;
  for (const service::ShardRoute& route : view->shards) {
    if (route.number != number) continue;
    const bool has_data = route.replica != nullptr && route.replica->serves_reads &&
                          route.replica->log.AvailableForStaleReads().ok();
    return has_data ? nullptr : route.observer;
  }
  return nullptr;
}

HttpResponse RelayInspection(const std::shared_ptr<service::Shard>& observer,
                             const service::Login& login, const HttpRequest& request) {
  const service::Service& service = observer->service;
  const auto refusal = [&observer](std::string_view why) {
    return HttpError(503, fmt::format("shard {} is on other nodes, {}", observer->number, why));
  };
  if (service.cluster->status()->version < kInspectionVersion) {
    return refusal(
        "and nodes of release 0.5.0 cannot show it here; finish the upgrade, or open the inspector "
        "of a node that holds the shard");
  }
  constexpr std::string_view kSilent = "and none of them answers; see beach cluster status";
  if (!observer->log.AvailableForStaleReads().ok()) return refusal(kSilent);

  std::vector<std::string_view> args = {"beach.inspect", request.path};
  for (const auto& [name, value] : request.query) args.insert(args.end(), {name, value});
  Result<Answer> answer = ShardCall(observer, args, login).Await(service.stopping);
  if (!answer.ok()) {
    return answer.error().code() == Code::kInvalidArgument ? HttpError(answer.error())
                                                           : refusal(kSilent);
  }
  std::vector<Answer>& fields = answer->items;
  if (fields.size() != 2 || !fields[0].integer || !fields[1].bytes)
    return refusal("and one of them has sent a malformed reply");
  return {static_cast<unsigned>(*fields[0].integer), *std::move(fields[1].bytes)};
}

}  // namespace

HttpResponse InspectShard(service::Service& service, const service::Login& login,
                          const HttpRequest& request, const inspector::SampleLog* samples,
                          inspector::ArchiveSearch* archive) {
  const std::string_view chosen = request.Parameter("shard");
  const std::int64_t number =
      chosen.empty() ? service.shard().number : protocol::ParseInteger(chosen).value_or(0);
  if (inspector::MayUseAnyReplica(request)) {
    if (const std::shared_ptr<service::Shard> observer = ObserverToAsk(service, number))
      return RelayInspection(observer, login, request);
  }
  const Result<std::shared_ptr<service::Shard>> shard = service::LocalShard(service, number);
  if (!shard.ok()) return HttpError(400, "shard: " + shard.error().message());
  inspector::Subject subject = SubjectOfShard(**shard);
  subject.samples = samples;
  subject.archive = archive;
  return inspector::Respond(subject, *login.user, request);
}

service::InspectorResponse InspectForPeer(const service::Shard& shard, const service::User& user,
                                          service::Arguments words) {
  HttpRequest request{.method = "GET", .path = std::string(words[0])};
  for (std::size_t i = 1; i + 1 < words.size(); i += 2)
    request.query.emplace(words[i], words[i + 1]);
  HttpResponse response =
      inspector::MayUseAnyReplica(request)
          ? inspector::Respond(SubjectOfShard(shard), user, request)
          : HttpError(404, "the node that holds the shard lacks this route; upgrade that node");
  return {response.status, std::move(response.body)};
}

}  // namespace beachdb::server
