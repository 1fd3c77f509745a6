// Implements publish/subscribe among the clients of a server or a cluster. A message is delivered
// only after the batch that contains its PUBLISH has committed, so a subscriber that receives it
// can read every write that preceded it.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/sliced_glob.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/notify/client_tracking.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

// Limits the length of a channel name or pattern. The sequencer matches each published channel
// against the subscribed patterns, so long names would delay all writes.
Status CheckChannel(std::string_view name) {
  return name.size() <= 1024
             ? OkStatus()
             : InvalidArgument("the channel name or pattern is too long: the limit is 1024 bytes");
}

// Returns the kind of subscription that the command adds or removes.
Subscription::Kind SubscriptionKindOf(const Call& call) {
  const std::string_view name = call.command.spec->name;
  if (name == "ssubscribe" || name == "sunsubscribe") return Subscription::Kind::kShardChannel;
  return name.starts_with('p') ? Subscription::Kind::kPattern : Subscription::Kind::kChannel;
}

// Returns the channels or patterns that the command's arguments name.
Result<std::vector<Subscription>> SubscriptionsIn(const Call& call) {
  if (!protocol::IsResp(call.pipeline.client.dialect))
    return InvalidArgument(
        "subscriptions are only available over RESP, not over the native protocol");
  std::vector<Subscription> named;
  for (const std::string_view name : call.args.subspan(1)) {
    RETURN_IF_ERROR(call.AsLimit(CheckChannel(name)));
    named.push_back({SubscriptionKindOf(call), std::string(name)});
  }
  return named;
}

void Confirm(Call& call, const Subscription* subscription) {
  call.reply.Push(3).Bytes(call.command.spec->name);
  subscription != nullptr ? call.reply.Bytes(subscription->name) : call.reply.Null();
  const ClientActivity& activity = call.session().activity();
  const bool is_sharded = SubscriptionKindOf(call) == Subscription::Kind::kShardChannel;
  const std::uint64_t count =
      is_sharded ? std::uint64_t{activity.shard_channels} : activity.channels + activity.patterns;
  call.reply.Integer(static_cast<std::int64_t>(count));
}

Status Subscribe(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<Subscription> named, SubscriptionsIn(call));
  for (const auto& [kind, name] : named) {
    // Every user may receive invalidations, which name only keys that the user may read.
    if (kind == Subscription::Kind::kChannel && name == kInvalidationChannel) continue;
    const bool is_pattern = kind == Subscription::Kind::kPattern;
    RETURN_IF_ERROR(
        call.user().CheckChannel(Right::kRead, is_pattern ? protocol::GlobPrefix(name) : name));
  }
  for (const Subscription& subscription : named) {
    const Status added = call.session().Subscribe(subscription);
    if (!added.ok())
      // Write the error as the reply instead of returning it. Returning it would discard the
      // confirmations of this command's earlier subscriptions, which stay in effect.
      return Call::Replied(call.reply.Failure(added.error()));
    Confirm(call, &subscription);
  }
  return OkStatus();
}

Status Unsubscribe(Call& call) {
  ASSIGN_OR_RETURN(std::vector<Subscription> named, SubscriptionsIn(call));
  if (named.empty()) {
    for (const Subscription& subscription : call.session().subscriptions()) {
      if (subscription.kind == SubscriptionKindOf(call)) named.push_back(subscription);
    }
  }
  if (named.empty()) Confirm(call, nullptr);
  for (const Subscription& subscription : named) {
    call.session().Unsubscribe(subscription);
    Confirm(call, &subscription);
  }
  return OkStatus();
}

Status Publish(Call& call) {
  RETURN_IF_ERROR(call.AsLimit(CheckChannel(call.args[1])));
  RETURN_IF_ERROR(call.user().CheckChannel(Right::kWrite, call.args[1]));
  // Refuse to publish if many messages still await delivery and the memory budget is exhausted.
  // This is rare, because a publisher normally waits until its message is delivered. A backlog
  // builds up only when publishers time out and send more messages.
  constexpr std::uint64_t kBroadcastsPendingMax = 16;
  if (call.service.broadcasts_pending > kBroadcastsPendingMax && call.service.memory.left() == 0)
    return call.service.memory.Refusal();
  const bool is_sharded = call.command.spec->name == "spublish";
  const std::uint64_t before = call.work();
  const Audiences audiences =
      call.service.channels.AudiencesOf(call.args[1], is_sharded, call.work(), call.work_max());
  std::uint64_t receivers = 0;
  for (const auto& audience : audiences) receivers += audience->connections.size();
  // Count the cost of finding the subscribers a second time, because the search is repeated after
  // the commit. Also count the bytes that are copied for each receiver. A long message is shared
  // instead of copied, so its size is capped here.
  const std::uint64_t copied =
      call.args[1].size() + std::min(call.args[2].size(), Message::kCopiedBytesMax);
  RETURN_IF_ERROR(call.Spend(call.work() - before + receivers * (kDeliveryWork + copied)));
  RETURN_IF_ERROR(call.Reserve(audiences.size() * sizeof(Broadcast::Delivery)));
  if (call.service.cluster != nullptr) {
    receivers += call.service.remote_subscribers.CountReceivers(call.args[1], is_sharded,
                                                                call.work(), call.work_max());
    RETURN_IF_ERROR(call.Spend(kEntryWork));  // This fails if the search has ended early.
  }
  call.reply.Integer(static_cast<std::int64_t>(receivers));
  return call.Write({.what = Change::What::kPublish,
                     .key = call.args[1],
                     .value = call.args[2],
                     .is_sharded = is_sharded});
}

// A client of Redis Cluster adds up the replies of all nodes.
bool CountsOtherNodes(const Call& call) {
  return call.service.cluster != nullptr && !call.in_redis_cluster_mode();
}

// Returns the first subscription from `first` on that PUBSUB reports, if it has the same kind.
std::optional<Subscription> SubscriptionFrom(const Call& call, const Subscription& first) {
  std::optional<Subscription> least = call.service.channels.From(first);
  if (CountsOtherNodes(call)) {
    std::optional<Subscription> remote = call.service.remote_subscribers.From(first);
    if (remote && (!least || *remote < *least)) least = std::move(remote);
  }
  return least && least->kind == first.kind ? least : std::nullopt;
}

class CountPatterns final : public Task {
 public:
  Result<bool> Run(Call& call) override {
    while (const auto at = SubscriptionFrom(call, next_)) {
      RETURN_IF_ERROR(call.Spend(kEntryWork + at->name.size()));
      ++count_;
      next_.name = at->name + '\0';
      if (call.ShouldYield()) return false;
    }
    call.reply.Integer(count_);
    return true;
  }

 private:
  Subscription next_{Subscription::Kind::kPattern};
  std::int64_t count_ = 0;
};

class ListChannels final : public Task {
 public:
  ListChannels(const Call& call, Subscription::Kind kind, std::string_view pattern)
      : glob_(pattern), mark_(call.reply.mark()), next_{kind} {}

  Result<bool> Run(Call& call) override {
    for (auto at = SubscriptionFrom(call, next_); at && !call.reply_unwanted();
         at = SubscriptionFrom(call, next_)) {
      RETURN_IF_ERROR(call.Spend(kEntryWork + at->name.size()));
      const std::optional<bool> matches = glob_.Matches(call, at->name);
      if (!matches) return false;
      if (*matches && call.user().MayUseChannel(Right::kRead, at->name)) {
        call.reply.Bytes(at->name);
        ++count_;
      }
      next_.name = at->name + '\0';
      if (call.ShouldYield()) return false;
    }
    call.reply.EncloseSince(mark_, count_);
    return true;
  }

 private:
  SlicedGlob glob_;
  const std::size_t mark_;
  Subscription next_;
  std::size_t count_ = 0;
};

Status Pubsub(Call& call) {
  using enum Subscription::Kind;
  const Channels& channels = call.service.channels;
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (subcommand == "numpat") {
    return CountsOtherNodes(call) ? call.RunInSlices(std::make_unique<CountPatterns>())
                                  : call.ReplyInteger(channels.CountDistinct(kPattern));
  }
  const Subscription::Kind kind = subcommand.starts_with("shard") ? kShardChannel : kChannel;
  if (subcommand.ends_with("channels")) {
    if (call.args.size() > 3) return call.NoSubcommand();
    const std::string_view pattern = call.args.size() > 2 ? call.args[2] : "*";
    RETURN_IF_ERROR(call.AsLimit(CheckChannel(pattern)));
    return call.RunInSlices(std::make_unique<ListChannels>(call, kind, pattern));
  }
  call.reply.Array(2 * (call.args.size() - 2));
  for (const std::string_view name : call.args.subspan(2)) {
    RETURN_IF_ERROR(call.user().CheckChannel(Right::kRead, name));
    const Subscription channel{kind, std::string(name)};
    const std::uint64_t remote =
        CountsOtherNodes(call) ? call.service.remote_subscribers.CountOf(channel) : 0;
    call.reply.Bytes(name).Integer(static_cast<std::int64_t>(channels.CountOf(channel) + remote));
  }
  return OkStatus();
}

}  // namespace

std::span<const CommandRow> ChannelCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "subscribe",
        .arity = -2,
        .route = kSession,
        .run = Subscribe,
        .flags = kSubscribed},
       {.syntax = "channel [channel ...]",
        .summary = "Subscribes to channels.",
        .cost = "O(m) for m channels or patterns",
        .flags = kDocPubsub}},
      {{.name = "psubscribe",
        .arity = -2,
        .route = kSession,
        .run = Subscribe,
        .flags = kSubscribed},
       {.syntax = "pattern [pattern ...]",
        .summary = "Subscribes to the channels that match patterns.",
        .cost = "O(m) for m channels or patterns",
        .flags = kDocPubsub}},
      {{.name = "unsubscribe",
        .arity = -1,
        .route = kSession,
        .run = Unsubscribe,
        .flags = kSubscribed},
       {.syntax = "[channel ...]",
        .summary = "Unsubscribes from channels.",
        .cost = "O(m) for m channels or patterns",
        .flags = kDocPubsub}},
      {{.name = "punsubscribe",
        .arity = -1,
        .route = kSession,
        .run = Unsubscribe,
        .flags = kSubscribed},
       {.syntax = "[pattern ...]",
        .summary = "Unsubscribes from patterns.",
        .cost = "O(m) for m channels or patterns",
        .flags = kDocPubsub}},
      {{.name = "ssubscribe",
        .arity = -2,
        .route = kSession,
        .run = Subscribe,
        .flags = kSubscribed},
       {.syntax = "channel [channel ...]",
        .summary = "Subscribes to shard channels.",
        .cost = "O(c) for c channels",
        .flags = kDocPubsub}},
      {{.name = "sunsubscribe",
        .arity = -1,
        .route = kSession,
        .run = Unsubscribe,
        .flags = kSubscribed},
       {.syntax = "[channel ...]",
        .summary = "Unsubscribes from shard channels.",
        .cost = "O(c) for c channels",
        .flags = kDocPubsub}},
      {{.name = "spublish", .arity = 3, .route = kWrite, .run = Publish},
       {.syntax = "channel message",
        .summary = "Sends a message to a shard channel after the preceding writes are durable.",
        .cost = "O(s) for s subscribers",
        .flags = kDocPubsub | kDocFast}},
      {{.name = "publish", .arity = 3, .route = kWrite, .run = Publish},
       {.syntax = "channel message",
        .summary = "Sends a message to a channel after the preceding writes are durable.",
        .cost = "O(s + p) for s subscribers and p subscribed patterns",
        .flags = kDocPubsub | kDocFast}},
      {{.name = "pubsub", .arity = -2, .route = kScan, .run = Pubsub, .flags = kThisNode},
       {.syntax = "CHANNELS [pattern]|NUMSUB [channel ...]|NUMPAT|SHARDCHANNELS "
                  "[pattern]|SHARDNUMSUB [channel ...]",
        .summary = "Describes the current subscriptions.",
        .cost = "O(n) for n channels"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
