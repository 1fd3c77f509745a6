// Stores a node's current term and its vote in that term. Thread safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "cluster/ids.h"
#include "io/file_system.h"

namespace beachdb::cluster {

struct Vote {
  std::uint64_t term = 0;
  NodeId node = 0;

  friend bool operator==(Vote, Vote) = default;
};

class VoteFile {
 public:
  // Opens the file in `directory`, or creates it with the vote {0, 0}.
  static Result<std::unique_ptr<VoteFile>> Open(FileSystem& fs, const std::string& directory,
                                                GroupId group);

  Vote vote() const;
  // Stores the vote durably, with one write and one sync. It needs no free disk space.
  Status Store(Vote vote);
};

}  // namespace beachdb::cluster
