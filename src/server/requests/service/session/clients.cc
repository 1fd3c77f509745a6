#include "service/session/clients.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "service/command_docs.h"
#include "service/time_units.h"

namespace beachdb::service {

void ClientActivity::NoteCommand(const CommandTable& table, const CommandSpec* spec,
                                 Arguments args) {
  const SubcommandDoc* const subcommand =
      spec != nullptr && spec->has_subcommands && args.size() > 1 ? FindSubcommand(*spec, args[1])
                                                                  : nullptr;
  Update(subcommand_, subcommand == nullptr ? 0 : 1 + (subcommand - AllSubcommands().data()));
  Update(command_, spec == nullptr ? 0 : 1 + table.IndexOf(*spec));
  Increase(commands, 1);
}

std::string ClientActivity::LatestCommand(const CommandTable& table) const {
  if (const std::uint64_t number = subcommand_; number != 0) {
    const SubcommandDoc& subcommand = AllSubcommands()[number - 1];
    return fmt::format("{}|{}", subcommand.command, subcommand.name);
  }
  const std::uint64_t number = command_;
  return number == 0 ? "NULL" : std::string(table.all()[number - 1].name);
}

void ClientInfo::Reset() {
  *this = {.id = id,
           .address = std::move(address),
           .since = since,
           .local_address = std::move(local_address),
           .descriptor = descriptor,
           .activity = std::move(activity)};
}

std::vector<ClientInfo> Clients::All() const {
  std::vector<ClientInfo> all;
  Visit(0, UINT64_MAX, [&](const ClientInfo& info) {
    all.push_back(info);
    return true;
  });
  return all;
}

void Clients::Visit(std::uint64_t first, std::uint64_t last,
                    const std::function<bool(const ClientInfo&)>& visit) const {
  constexpr int kClientsPerLock = 64;
  while (true) {
    MutexLock lock(mu_);
    auto next = clients_.lower_bound(first);
    for (int visited = 0;; ++visited, ++next) {
      if (next == clients_.end() || next->first > last) return;
      if (visited == kClientsPerLock) break;
      if (!visit(next->second)) return;
    }
    first = next->first;
  }
}

Clients::Totals Clients::TotalsAt(std::uint64_t now) {
  if (MutexLock lock(mu_); now < totals_expire_at_) return totals_;
  Totals totals;
  Visit(0, UINT64_MAX, [&totals](const ClientInfo& client) {
    const ClientActivity& activity = *client.activity;
    if (activity.subscribes()) ++totals.subscribers;
    if (activity.timed_waits > 0) ++totals.timed_waiters;
    totals.input_bytes_max =
        std::max<std::uint64_t>(totals.input_bytes_max, activity.input_capacity_bytes);
    totals.output_bytes_max =
        std::max<std::uint64_t>(totals.output_bytes_max, activity.unsent_bytes);
    return true;
  });
  MutexLock lock(mu_);
  totals_expire_at_ = now + clients_.size() / 1000 * (kSecond / 10);
  return totals_ = totals;
}

}  // namespace beachdb::service
