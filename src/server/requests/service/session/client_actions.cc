#include "service/session/client_actions.h"

#include <algorithm>
#include <vector>

#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::service {

bool MeetsConditions(const ClientInfo& info, const cluster::ClientConditions& conditions,
                     std::uint64_t now) {
  using Type = cluster::ClientConditions::Type;
  const Type type = info.activity->subscribes() ? Type::kPubsub : Type::kNormal;
  return (conditions.type == Type::kAny || conditions.type == type) &&
         (!conditions.address || *conditions.address == info.address) &&
         (!conditions.local_address || *conditions.local_address == info.local_address) &&
         (!conditions.user || *conditions.user == info.user) &&
         (now - std::min(now, info.since)) / kSecond >= conditions.age_seconds_min;
}

std::uint64_t RunClientAction(Service& service, const cluster::ClientAction& action) {
  using What = cluster::ClientAction::What;
  const std::uint64_t now = service.clock.MonotonicNanos();
  if (action.what == What::kKill) {
    std::vector<std::uint64_t> ids;
    service.clients.Visit(0, UINT64_MAX, [&](const ClientInfo& info) {
      if (MeetsConditions(info, action.victims, now)) ids.push_back(info.id);
      return true;
    });
    for (const std::uint64_t id : ids) service.host.Disconnect(id);
    return ids.size();
  }
  if (action.what == What::kUnpause) {
    service.pause.End();
    service.host.ResumePausedClients();
    return 0;
  }
  service.pause.Begin(action.what == What::kPauseAll ? Pause::Mode::kAll : Pause::Mode::kWrites,
                      now + std::min(action.pause_ms, kForever / 2 / kMillisecond) * kMillisecond);
  service.host.MarkUnfinishedWrites(service.pause.token());
  return 0;
}

}  // namespace beachdb::service
