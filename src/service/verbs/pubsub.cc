// Messages within the process. One is told when its turn is committed, so who hears it finds what
// was written before it.
#include <string>
#include <vector>

#include "base/try.h"
#include "service/call.h"
#include "service/session.h"

namespace beachdb::service {
namespace {

// The sequencer holds every channel against every pattern.
Status CheckChannel(std::string_view name) {
  return name.size() <= 1024 ? OkStatus() : Wrong("a channel or a pattern may have 1024 bytes");
}

// Those that the command names.
Result<std::vector<Subscription>> SubscriptionsIn(const Call& call) {
  if (call.parcel.dialect == protocol::Dialect::kNative) return Wrong("subscriptions need RESP");
  std::vector<Subscription> named;
  for (const std::string_view name : call.args.subspan(1)) {
    RETURN_IF_ERROR(CheckChannel(name));
    named.push_back({call.command.verb->name.starts_with('p'), std::string(name)});
  }
  return named;
}

void Confirm(Call& call, const Subscription* subscription) {
  call.reply.Push(3).Bytes(call.command.verb->name);
  subscription != nullptr ? call.reply.Bytes(subscription->name) : call.reply.Null();
  call.reply.Integer(std::ssize(call.session().subscriptions()));
}

Status Subscribe(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<Subscription> named, SubscriptionsIn(call));
  for (const auto& [is_pattern, name] : named) {
    RETURN_IF_ERROR(
        call.user().Check(Right::kRead, is_pattern ? protocol::GlobPrefix(name) : name));
  }
  for (const Subscription& subscription : named) {
    const Status added = call.session().Subscribe(subscription);
    if (!added.ok())
      return Call::Replied(call.reply.Failure(added.error()));  // those before it hold
    Confirm(call, &subscription);
  }
  return OkStatus();
}

Status Unsubscribe(Call& call) {
  ASSIGN_OR_RETURN(std::vector<Subscription> named, SubscriptionsIn(call));
  if (named.empty()) {
    for (const Subscription& subscription : call.session().subscriptions()) {
      if (subscription.is_pattern == call.command.verb->name.starts_with('p'))
        named.push_back(subscription);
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
  RETURN_IF_ERROR(CheckChannel(call.args[1]));
  RETURN_IF_ERROR(call.user().Check(Right::kWrite, call.args[1]));
  call.reply.Integer(std::ssize(call.service.channels.ListenersOf(call.args[1])));
  return call.Write({Change::What::kPublish, call.args[1], call.args[2]});
}

Status ReplyChannels(Call& call, std::string_view pattern) {
  RETURN_IF_ERROR(CheckChannel(pattern));
  const Channels& channels = call.service.channels;
  const std::size_t mark = call.reply.mark();
  std::size_t count = 0;
  for (auto at = channels.From({}); at && !at->is_pattern && !call.in_vain();
       at = channels.From({false, at->name + '\0'})) {
    if (!call.user().May(Right::kRead, at->name) || !protocol::GlobMatches(pattern, at->name))
      continue;
    call.reply.Bytes(at->name);
    ++count;
  }
  call.reply.EncloseSince(mark, count);
  return OkStatus();
}

Status Pubsub(Call& call) {
  const Channels& channels = call.service.channels;
  if (call.IsSubcommand("channels", 0, 1))
    return ReplyChannels(call, call.args.size() > 2 ? call.args[2] : "*");
  if (call.IsSubcommand("numpat", 0, 0)) {
    std::int64_t count = 0;
    for (auto at = channels.From({true}); at; at = channels.From({true, at->name + '\0'})) ++count;
    return call.ReplyInteger(count);
  }
  if (!call.Is(1, "numsub")) return call.NoSubcommand();
  call.reply.Array(2 * (call.args.size() - 2));
  for (const std::string_view name : call.args.subspan(2)) {
    RETURN_IF_ERROR(call.user().Check(Right::kRead, name));
    call.reply.Bytes(name).Integer(channels.CountOf({false, std::string(name)}));
  }
  return OkStatus();
}

}  // namespace

std::span<const Verb> ChannelVerbs() {
  using enum Route;
  static constexpr Verb kVerbs[] = {
      {"subscribe", -2, kSession, kNoKey, Subscribe, "channel [channel ...]", kSubscribed},
      {"psubscribe", -2, kSession, kNoKey, Subscribe, "pattern [pattern ...]", kSubscribed},
      {"unsubscribe", -1, kSession, kNoKey, Unsubscribe, "[channel ...]", kSubscribed},
      {"punsubscribe", -1, kSession, kNoKey, Unsubscribe, "[pattern ...]", kSubscribed},
      {"publish", 3, kWrite, kNoKey, Publish, "channel message"},
      {"pubsub", -2, kWalk, kNoKey, Pubsub, "CHANNELS [pattern]|NUMSUB [channel ...]|NUMPAT"},
  };
  return kVerbs;
}

}  // namespace beachdb::service
