// Remembers the keys from which this node's clients have taken jobs since its start. Jobs are
// recognised by their elements, but a node must also judge requests whose elements it cannot see.
//
// Thread safety: thread-safe, without locks. Limits: a new key may displace an older one.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/hash.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

class SeenQueues {
 public:
  void Add(std::string_view stored_key) {
    const std::uint64_t hash = Hash64(stored_key);
    RelaxedAtomic& slot = hashes_.at(hash % hashes_.size());
    if (slot != hash) slot = hash;  // Most calls then leave the cache line shared.
  }
  bool Contains(std::string_view stored_key) const {
    const std::uint64_t hash = Hash64(stored_key);
    return hashes_.at(hash % hashes_.size()) == hash;
  }

 private:
  std::array<RelaxedAtomic, 1024> hashes_;
};

}  // namespace beachdb::service
