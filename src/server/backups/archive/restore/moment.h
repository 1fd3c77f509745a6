// Names a state of an archive by a time or by a position. Several states can share a time, but a
// position names exactly one. Its text is one word that needs no quotes in a shell:
//
//   9f86d081884c7d65:1042          the timeline, and the position in its only log
//   9f86d081884c7d65:2=1042:3=77   the timeline, and the position of each shard
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>

#include "beachdb/result.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// The state that holds the batches of each shard up to and including its entry. An entry need not
// be the position of a batch, so P - 1 is the state just before the batch at P.
struct ArchivePosition {
  // Returns whether the shards cover every slot, which a restore requires.
  bool IsComplete() const;

  std::uint64_t timeline = 0;
  // No two shards overlap. A state that is not sharded has only the root.
  std::map<cluster::ShardNumber, std::uint64_t> shards = {};

  friend bool operator==(const ArchivePosition&, const ArchivePosition&) = default;
};

// A time in milliseconds since 1970, or a position.
using Moment = std::variant<std::uint64_t, ArchivePosition>;

std::string PositionText(const ArchivePosition& position);
std::string MomentText(const Moment& moment);

// Parses "now", a time as ParseTimeText accepts it, or a position, which may be incomplete.
// Returns kInvalidArgument, with examples, for all other text.
Result<Moment> ParseMoment(std::string_view text, std::uint64_t now_ms);

}  // namespace beachdb::archive
