// Copies the current values of given keys from the source of a live copy to its target.
//
// Each key is copied whole, so a repeated or late copy does no harm. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "beachdb/result.h"
#include "tools/live_copy/changed_keys.h"
#include "tools/live_copy/copy_target.h"
#include "tools/migrate/key_dump.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {

class KeyCopier {
 public:
  // The arguments must outlive this object. The caller may replace `source` between two calls.
  KeyCopier(RedisNodes& source, CopyTarget& target, ChangedKeys& changed,
            IfUnsupported if_unsupported)
      : source_(source), target_(target), changed_(changed), if_unsupported_(if_unsupported) {}

  // Returns the keys that the target could not store in full.
  Result<std::set<std::string>> Copy(std::int64_t database, std::vector<std::string> keys);
  // Copies a batch of the changed keys. Large keys get at most a fifth of the time, because their
  // DUMP also stalls the source. Returns whether a full batch of small keys was waiting.
  Result<bool> CopySomeChanged();
  // Copies all keys that are waiting at the time of the call.
  Status CopyAllChanged();
  // Gives the target the function libraries of the source. Adds to `gaps` if it cannot read all.
  Status CopyLibraries(std::vector<std::string>& gaps);

  std::uint64_t copied() const { return copied_; }

 private:
  Result<std::vector<DumpedKey>> DumpSome(std::size_t node, std::int64_t database,
                                          std::span<const std::string> keys);
  Status CopyChanged(ChangedKeys::Size size, std::size_t count);
  // Raises the number of skipped items in the position to at least `items`.
  Status CountSkipped(std::uint64_t items);

  RedisNodes& source_;
  CopyTarget& target_;
  ChangedKeys& changed_;
  const IfUnsupported if_unsupported_;
  std::vector<KeyDumper> dumpers_;  // one for each node
  // Holds the hashes of the skipped keys. Their events are ignored, so that they are not listed
  // again and again. The final comparison still covers them.
  std::unordered_set<std::size_t> skipped_;
  std::uint64_t large_due_nanos_ = 0;
  std::uint64_t copied_ = 0;
};

}  // namespace beachdb::tools
