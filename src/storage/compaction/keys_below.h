// Tells whether the levels below a compaction's output may hold a version of a key. The compaction
// may drop a tombstone only if those levels hold no version of its key. The technique is that of
// LevelDB's IsBaseLevelForKey.
//
// Keys are queried in ascending order, so the class keeps a cursor into each level's files. A query
// then costs one or two comparisons per level.
//
// The answers stay valid for the whole compaction, even though other compactions move data in the
// meantime. Data that moves between the deeper levels is already accounted for. Data that moves
// down from the output level comes from files that this compaction does not overlap, so it cannot
// contain any of the queried keys.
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
  // Collects the files of all levels deeper than `level`, which is the compaction's output level.
  // `oldest` is the smallest seqno in the compaction's inputs. If `level` is 0, the level 0 tables
  // that are older than `oldest` are collected too.
  KeysBelow(const Version& version, int level, Seqno oldest = 0);

  // Returns whether a file below the compaction's output may hold a version of `key`.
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

  // Returns whether a file below the compaction's output may hold a version of any key in [begin,
  // end]. Unlike the single-key overload, this accepts keys in any order.
  bool MayHold(std::string_view begin, std::string_view end) const;

 private:
  struct Level {
    std::vector<FileRef> files;
    std::size_t next = 0;  // index of the first file whose largest key is >= the last queried key
  };
  std::vector<Level> levels_;
};

}  // namespace beachdb
