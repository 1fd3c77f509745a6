#include "tools/live_copy/subscription.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "base/try.h"
#include "io/clock.h"
#include "protocol/words.h"
#include "service/time_units.h"

namespace beachdb::tools {

Result<std::unique_ptr<Subscription>> Subscription::Start(const RedisSource& node,
                                                          std::string_view pattern,
                                                          ChangedKeys& changed) {
  ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(node));
  const Result<Answer> confirmed = connection.Ask({"PSUBSCRIBE", pattern});
  if (confirmed.ok())
    return std::unique_ptr<Subscription>(new Subscription(std::move(connection), changed));
  if (confirmed.error().code() != Code::kInvalidArgument) return confirmed.error();
  return Error(Code::kInvalidArgument, confirmed.error().message() +
                                           "; the user needs +psubscribe &" + std::string(pattern));
}

Subscription::Subscription(RedisConnection connection, ChangedKeys& changed)
    : connection_(std::move(connection)), changed_(changed), thread_([this] {
        const Status ended = Listen();
        const MutexLock lock(mu_);
        if (!ended.ok())
          status_ = Error(Code::kIoError, "the subscription has ended: " + ended.error().message());
      }) {}

Subscription::~Subscription() {
  stops_ = true;
  thread_.join();
}

Status Subscription::Check() const {
  const MutexLock lock(mu_);
  return status_;
}

std::optional<std::string> Subscription::TakeLatestKey() {
  const MutexLock lock(mu_);
  return std::exchange(latest_key_, std::nullopt);
}

Status Subscription::Listen() {
  constexpr std::uint64_t kWaitMs = 20;
  const Client::Words ping = {"PING"};
  for (std::uint64_t ping_nanos = 0; !stops_;) {
    if (connection_.buffered().empty()) {
      // The replies distinguish an idle server from a lost one.
      if (const std::uint64_t now = SystemClock().MonotonicNanos(); now >= ping_nanos) {
        RETURN_IF_ERROR(connection_.Send({&ping, 1}));
        ping_nanos = now + 5 * service::kSecond;
      }
      RETURN_IF_ERROR(connection_.Receive(kWaitMs));
      continue;
    }
    ASSIGN_OR_RETURN(const Answer message, connection_.ReadReply("PING"));
    RETURN_IF_ERROR(message.status);
    if (message.items.size() == 4 && message.items[2].bytes && message.items[3].bytes)
      Handle(*message.items[2].bytes, *message.items[3].bytes);
  }
  return OkStatus();
}

// The channel is "__keyevent@0__:EVENT" or "__keyspace@0__:KEY", and the message is the other part.
void Subscription::Handle(std::string_view channel, std::string_view message) {
  constexpr std::string_view kByEvent = "__keyevent@";
  constexpr std::string_view kByKey = "__keyspace@";
  constexpr std::string_view kSeparator = "__:";
  const bool is_by_key = channel.starts_with(kByKey);
  const std::size_t end = channel.find(kSeparator);
  if ((!is_by_key && !channel.starts_with(kByEvent)) || end == std::string_view::npos) return;
  const std::optional<std::int64_t> database =
      protocol::ParseInteger(channel.substr(kByKey.size(), end - kByKey.size()));
  channel.remove_prefix(end + kSeparator.size());
  const std::string_view event = is_by_key ? message : channel;
  if (!database || *database < 0 || event == "keymiss") return;
  const std::string_view key = is_by_key ? channel : message;
  changed_.Add(*database, key);
  // The expiry of the last field deletes a hash.
  const bool is_expiry = event == "hexpired" || (event == "del" && follows_field_expiry_);
  follows_field_expiry_ = is_expiry;
  if (is_expiry || event == "expired" || event == "evicted") return;
  ++writes_;
  const MutexLock lock(mu_);
  latest_key_ = key;
}

}  // namespace beachdb::tools
