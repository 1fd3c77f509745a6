#include "service/auth/acl_log.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/strings.h"
#include "service/call.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

void AddDenialOf(Service& service, std::uint64_t connection, Denial denial) {
  denial.monotonic_nanos = service.clock.MonotonicNanos();
  denial.updated_ms = static_cast<std::int64_t>(service.clock.WallMicros() / 1000);
  denial.client = service.clients.InfoOf(connection);
  // The entry must not change with the connection, or keep its tracked prefixes in memory.
  denial.client.activity = std::make_shared<ClientActivity>(*denial.client.activity);
  denial.client.tracking = nullptr;
  using enum InfoCounters::Name;
  if (denial.reason == "command") service.metrics.info.Add(kDeniedCommands);
  if (denial.reason == "key") service.metrics.info.Add(kDeniedKeys);
  if (denial.reason == "channel") service.metrics.info.Add(kDeniedChannels);
  service.acl_log.Add(std::move(denial));
}

bool ConcernsChannels(const CommandSpec& spec) {
  return spec.name.ends_with("subscribe") || spec.name.ends_with("publish") ||
         spec.name == "pubsub";
}

}  // namespace

void AclLog::Add(Denial denial) {
  MutexLock lock(mu_);
  const auto same = std::find_if(latest_.begin(), latest_.end(), [&denial](const Denial& old) {
    return old.object == denial.object && old.user == denial.user && old.reason == denial.reason &&
           old.context == denial.context &&
           denial.monotonic_nanos < old.monotonic_nanos + 60 * kSecond;
  });
  if (same == latest_.end()) {
    denial.id = next_id_++;
    denial.created_ms = denial.updated_ms;
  } else {
    denial.id = same->id;
    denial.created_ms = same->created_ms;
    denial.count = same->count + 1;
    latest_.erase(same);
  }
  latest_.push_front(std::move(denial));
  if (latest_.size() > kEntriesMax) latest_.pop_back();
}

std::deque<Denial> AclLog::Latest() const {
  MutexLock lock(mu_);
  return latest_;
}

void AclLog::Reset() {
  MutexLock lock(mu_);
  latest_.clear();
}

// An Error has only a message. After the user's name, a NOPERM message quotes the refused command,
// key or channel in printable form, unless the refusal concerns a range of keys.
void LogIfDenied(Service& service, std::uint64_t connection, const User* user,
                 const CommandSpec* spec, DenialContext context, const Error& error) {
  constexpr std::string_view kStart = "NOPERM User ";
  std::string_view text = error.message();
  if (user == nullptr || spec == nullptr || !text.starts_with(kStart)) return;
  text.remove_prefix(std::min(text.size(), kStart.size() + user->name.size()));
  const std::size_t open = text.find('\'');
  const std::size_t close = text.rfind('\'');
  const bool is_quoted = open != close;
  const bool concerns_command = !is_quoted || text.ends_with(" command");
  AddDenialOf(
      service, connection,
      {.reason = concerns_command          ? "command"
                 : ConcernsChannels(*spec) ? "channel"
                                           : "key",
       .context = context,
       .object = std::string(is_quoted ? text.substr(open + 1, close - open - 1) : spec->name),
       .user = user->name});
}

void LogIfDenied(const Call& call, const CommandSpec& spec, DenialContext context,
                 const Error& error) {
  const Pipeline& pipeline = call.pipeline;
  LogIfDenied(call.service, pipeline.is_forwarded() ? 0 : pipeline.connection,
              pipeline.client.login.user.get(), &spec, context, error);
}

void LogFailedLogin(Service& service, std::uint64_t connection, std::string_view user) {
  AddDenialOf(service, connection, {.reason = "auth", .object = "AUTH", .user = EscapeBytes(user)});
}

}  // namespace beachdb::service
