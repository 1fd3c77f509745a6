#include "service/clients.h"

#include <utility>

namespace beachdb::service {

void ClientActivity::NoteCommand(const Verb* verb, Arguments /*args*/) {
  Update(command_, verb != nullptr ? NumberOf(*verb) + 1 : 0);
}

std::string ClientActivity::LatestCommand() const {
  const std::uint64_t command = command_;
  return std::string(command != 0 ? AllVerbs()[command - 1].name : "NULL");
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
