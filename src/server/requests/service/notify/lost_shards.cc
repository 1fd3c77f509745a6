#include "service/notify/lost_shards.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "service/notify/client_tracking.h"
#include "service/notify/key_events.h"
#include "service/service.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

// Returns the slot that carries the messages of publishers in the subscriber's own database, or
// nullopt if the messages come from many slots.
std::optional<cluster::Slot> UsualSlotOf(const Subscription& subscription, int database,
                                         const cluster::Layout& layout) {
  using enum Subscription::Kind;
  const auto& [kind, name] = subscription;
  if (kind == kShardChannel) return layout.SlotOf(database, name);
  if (const std::optional<EventChannel> events = ParseEventChannel(name)) {
    if (kind == kChannel && events->key) return layout.SlotOf(events->database, *events->key);
    if (!layout.IsHashed(events->database)) return cluster::HomeSlot(events->database);
  }
  if (name.starts_with("__key") || name == kInvalidationChannel) return std::nullopt;
  return cluster::HomeSlot(database);
}

}  // namespace

bool CachesLostKeys(const Service& service, const ClientTracking& tracking) {
  if (!service.FollowsCluster()) return true;
  const std::shared_ptr<const ShardView> view = service.shard_view();
  return view != nullptr && std::ranges::any_of(view->shards, [&](const ShardRoute& route) {
           return route.is_lost && tracking.MayCache(route.slots);
         });
}

bool AwaitsLostMessages(const Service& service, const Session& session) {
  if (!service.FollowsCluster()) return true;
  const std::shared_ptr<const ShardView> view = service.shard_view();
  if (view == nullptr || std::ranges::none_of(view->shards, &ShardRoute::is_lost)) return false;
  return std::ranges::any_of(session.subscriptions(), [&](const Subscription& subscription) {
    const auto slot = UsualSlotOf(subscription, session.database(), view->layout);
    return slot && view->RouteOf(*slot).is_lost;
  });
}

}  // namespace beachdb::service
