// A watch (WATCH) that is open and unbroken at the seal of its shard. The child that owns its keys
// continues it (see watch_keeper.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "replication/forwarding/key_history.h"
#include "service/write/watches.h"

namespace beachdb::cluster {

struct OpenWatch {
  std::weak_ptr<service::Watch> watch;
  std::map<std::string, KeyHistory, std::less<>> keys;  // The positions are those of the parent.
  std::uint64_t first_expiry_ms = service::kForever;
};

}  // namespace beachdb::cluster
