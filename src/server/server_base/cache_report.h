// The message with which nodes tell each other about their caches. Any report may be lost.
// docs/internals/formats/peer-protocol.md specifies it.
#pragma once

#include <cstdint>
#include <vector>

#include "server_base/slots.h"

namespace beachdb::cluster {

// The state of one key in a node's table of accesses (see service/eviction/access_table.h).
struct Warmth {
  std::uint64_t hash = 0;
  std::uint32_t idle_ticks = 0;
  std::uint8_t frequency = 0;  // a logarithmic count of the uses, which falls by one each minute
  bool is_assigned = false;    // RESTORE has set the state, which may make the key colder.

  static void Fields(auto& self, auto& visit) {
    visit(self.hash, self.idle_ticks, self.frequency, self.is_assigned);
  }
};

struct CacheReport {
  static constexpr std::uint32_t kSparedVersion = 4;  // The receiver of `spared` needs this one.

  struct Size {
    ShardNumber shard = 0;
    std::uint64_t bytes = 0;

    friend bool operator==(const Size&, const Size&) = default;
    static void Fields(auto& self, auto& visit) { visit(self.shard, self.bytes); }
  };

  std::uint16_t requested = 0;    // the databases that OBJECT IDLETIME has asked about, as bits
  std::vector<Size> sizes = {};   // the evictable bytes of the shards that the sender leads
  std::vector<Warmth> keys = {};  // the keys that were used since the previous report
  std::uint64_t evicted = 0;      // the number of keys that the sender has evicted since its start
  // This extension has the spared bytes of the shards in `sizes`, unless they are 0.
  std::vector<Size> spared = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.requested, self.sizes, self.keys, self.evicted);
  }
};

}  // namespace beachdb::cluster
