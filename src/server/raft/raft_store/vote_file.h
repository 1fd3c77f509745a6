// Stores a node's current term and its vote in that term. Thread safety: none.
//
// The file has two slots, which are written in turn. A slot holds two copies of its vote, in
// separate sectors. A torn write spoils at most one sector, so a slot without a valid copy is
// damaged. Damage to one sector therefore loses nothing, and more damage is reported instead of
// bringing back an older vote. docs/internals/formats/raft-log.md specifies the format.
//
//   offset  size  field of a copy
//        0     8  sequence   counts the stored votes; the slot is sequence % 2
//        8     8  term
//       16     8  node
//       24     4  checksum   BoundChecksum (format/file_header.h) of the preceding 24 bytes
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

struct Vote {
  std::uint64_t term = 0;
  NodeId node = 0;

  friend bool operator==(Vote, Vote) = default;
};

// The decoded contents of a vote file.
struct VoteCopies {
  struct Copy {
    std::uint64_t sequence = 0;
    Vote vote;

    friend bool operator==(Copy, Copy) = default;
  };

  GroupId group;
  std::uint64_t owner = 0;                    // the result of VoteOwner, or 0 if it is unknown
  std::array<std::optional<Copy>, 4> copies;  // two for each slot; nullopt if it is not valid

  static std::uint64_t OffsetOf(std::size_t copy) { return 4096 * (copy + 1); }
  // Returns the newest valid copy in a slot, or nullopt if it has none.
  std::optional<Copy> InSlot(std::size_t slot) const;
  // Returns the newest copy, or kCorruption if it may have been lost. `path` is for the message.
  Result<Copy> Newest(const std::string& path) const;
};

// Returns the number that ties a vote file to one member. The root's members have generation 0.
inline std::uint64_t VoteOwner(NodeId node, std::uint64_t generation) { return node + generation; }

// Reads a vote file without changing it.
Result<VoteCopies> ReadVoteCopies(FileSystem& fs, const std::string& path);

class VoteFile {
 public:
  // Opens the file in `directory`, or creates it with the vote {0, 0}. It repairs a
  // damaged copy and makes the vote durable. Returns kCorruption if the vote may have been lost.
  // Unless `owner` is 0, it refuses the file of another owner, and claims a file that has none.
  static Result<std::unique_ptr<VoteFile>> Open(FileSystem& fs, const std::string& directory,
                                                GroupId group, std::uint64_t owner = 0);

  Vote vote() const;
  // Stores the vote durably, with one write and one sync. It needs no free disk space.
  // After an error, the owner must stop using the file.
  Status Store(Vote vote);

 private:
  VoteFile(std::unique_ptr<File> file, GroupId group, VoteCopies::Copy current);

  const std::unique_ptr<File> file_;
  const GroupId group_;
  VoteCopies::Copy current_;
};

}  // namespace beachdb::cluster
