// The position that a cursor of SCAN stands for on redis-cluster-port. Nodes share it like the key
// of any other cursor. Specified in docs/internals/formats/shard-keys.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server_base/codec.h"
#include "server_base/slots.h"

namespace beachdb::service {

struct SlotCursor {
  struct Slots : cluster::SlotRange {
    static void Fields(auto& self, auto& visit) { visit(self.first, self.last); }
  };
  // No key of database 0 begins with these bytes.
  static constexpr std::string_view kMagic = "\xff\xffslots";

  std::string Encode() const { return std::string(kMagic) + cluster::Encode(*this); }
  static std::optional<SlotCursor> Decode(std::string_view bytes) {
    if (!bytes.starts_with(kMagic)) return std::nullopt;
    return cluster::Decode<SlotCursor>(bytes.substr(kMagic.size()));
  }
  static void Fields(auto& self, auto& visit) { visit(self.coverage, self.key); }

  std::vector<Slots> coverage;
  std::string key;
};

// Returns whether a scan on the main port can continue at `position`. An empty position stands for
// an unknown cursor.
inline bool IsKeyPosition(int database, std::string_view position) {
  return !position.empty() && (database != 0 || !position.starts_with(SlotCursor::kMagic));
}

}  // namespace beachdb::service
