#include "service/clients.h"

#include <utility>

#include <fmt/format.h>

#include "service/command_docs.h"

namespace beachdb::service {

void ClientActivity::NoteCommand(const Verb* verb, Arguments args) {
  if (verb == nullptr) return Update(command_, 0);
  // A command whose first argument is a key has no subcommands, so GET and SET skip the search.
  const SubcommandDoc* const subcommand =
      verb->keys.first != 1 && args.size() > 1 ? FindSubcommand(*verb, args[1]) : nullptr;
  Update(command_,
         1 + (subcommand == nullptr ? NumberOf(*verb)
                                    : AllVerbs().size() + (subcommand - AllSubcommands().data())));
}

std::string ClientActivity::LatestCommand() const {
  const std::uint64_t command = command_;
  if (command == 0) return "NULL";
  if (command <= AllVerbs().size()) return std::string(AllVerbs()[command - 1].name);
  const SubcommandDoc& subcommand = AllSubcommands()[command - 1 - AllVerbs().size()];
  return fmt::format("{}|{}", subcommand.command, subcommand.name);
}

void ClientCard::Reset() {
  *this = {.id = id,
           .address = std::move(address),
           .since = since,
           .local_address = std::move(local_address),
           .descriptor = descriptor,
           .activity = std::move(activity)};
}

std::vector<ClientCard> Clients::All() const {
  std::vector<ClientCard> all;
  Visit(0, UINT64_MAX, [&](const ClientCard& card) {
    all.push_back(card);
    return true;
  });
  return all;
}

void Clients::Visit(std::uint64_t first, std::uint64_t last,
                    const std::function<bool(const ClientCard&)>& visit) const {
  constexpr int kCardsPerLock = 64;
  while (true) {
    MutexLock lock(mu_);
    auto next = cards_.lower_bound(first);
    for (int visited = 0;; ++visited, ++next) {
      if (next == cards_.end() || next->first > last) return;
      if (visited == kCardsPerLock) break;
      if (!visit(next->second)) return;
    }
    first = next->first;
  }
}

}  // namespace beachdb::service
