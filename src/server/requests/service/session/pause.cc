#include "service/session/pause.h"

#include <algorithm>

#include "protocol/words.h"

namespace beachdb::service {

void Pause::Begin(Mode mode, std::uint64_t until) {
  const auto extend = [until](std::atomic<std::uint64_t>& end) {
    std::uint64_t known = end;
    while (known < until && !end.compare_exchange_weak(known, until)) {
    }
  };
  extend(writes_until_);
  if (mode == Mode::kAll) extend(all_until_);
}

std::uint64_t Pause::EndFor(const Pipeline& pipeline) const {
  const auto next = pipeline.commands().begin() + static_cast<std::ptrdiff_t>(pipeline.next);
  // An admin must be able to log in and to end the pause.
  if (const CommandSpec* const spec = next->spec; spec != nullptr) {
    const bool unpauses =
        spec->name == "client" && protocol::Is(pipeline.ArgsOf(*next)[1], "unpause");
    if (unpauses || spec->route == Route::kPassword) return 0;
  }
  const bool writes = std::any_of(next, pipeline.commands().end(), [](const Command& command) {
    return command.spec != nullptr && command.spec->writes() && !command.spec->is(Special::kExec);
  });
  return writes ? writes_until_ : all_until_;
}

}  // namespace beachdb::service
