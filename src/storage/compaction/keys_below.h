// Tells whether the levels below a compaction's output may hold a version of a key. A tombstone can
// be dropped only if they cannot. The technique is that of LevelDB's IsBaseLevelForKey.
//
// Keys are queried in ascending order, so the class keeps a cursor into each level's files. A query
// then costs one or two comparisons per level.
//
// The answers stay valid for the whole compaction, even though the version becomes outdated. Any
// data that another compaction moves into deeper levels comes either from levels that this class
// already covers, or from files of the output level that this compaction does not overlap.
//
// Thread safety: not thread-safe.
// Lifetime: holds its own references to the files' metadata.
#pragma once

#include <string_view>
#include <vector>

#include "kv/internal_key.h"
#include "manifest/version.h"

namespace beachdb {

class KeysBelow {
 public:
  // Covers the levels deeper than `level`. If `level` is 0, it also covers the runs of level 0 that
  // are older than `oldest`, the smallest seqno of the compaction's inputs.
  KeysBelow(const Version& version, int level, Seqno oldest = 0);

  // Returns false if the covered levels hold no version of `key`.
  // REQUIRES: successive calls pass keys in ascending order.
  bool MayHold(std::string_view key) {
    for (Level& level : levels_) {
      while (level.next < level.files.size() && level.files[level.next]->largest < key) {
        ++level.next;
      }
      if (level.next < level.files.size() && level.files[level.next]->smallest <= key) return true;
    }
    return false;
  }

  // Returns false if the covered levels hold no version of any key in [begin, end]. Calls may come
  // in any order.
  bool MayHold(std::string_view begin, std::string_view end) const;

 private:
  struct Level {
    std::vector<FileRef> files;
    std::size_t next = 0;  // first file that does not end before the last queried key
  };
  std::vector<Level> levels_;
};

}  // namespace beachdb
