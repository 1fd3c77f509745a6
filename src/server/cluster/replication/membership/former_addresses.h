// Keeps a node that runs from a copy of a member's directory away from the original cluster. The
// copy has the original's cluster ID, its secret and the addresses of its members.
//
// A copy runs at another address than the one that is stored for it. A node with cluster-peers that
// finds this treats the stored addresses of that moment as former ones, and does not dial them. It
// finds its peers through cluster-peers, and at the addresses that they have later. If a member
// turns out to be still at its former address, the node has only moved, and dials all again.
//
// The file raft/MOVED keeps the former addresses across restarts, because the cluster soon stores
// the node's new address. docs/internals/formats/member-directory.md specifies it.
//
// Only the Raft loop uses this class.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "peers/transport.h"
#include "replication/node_context.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

class FormerAddresses {
 public:
  FormerAddresses(const NodeContext& context, const Transport& transport, const RaftGroup& group)
      : context_(context), transport_(transport), group_(group) {}

  // Reads the file, and notes whether the node has moved. Without `seeds`, no address is former.
  Status Open(const std::vector<std::string>& seeds);
  // The loop calls this ten times per second.
  void Advance();
  bool Contains(NodeId node, const std::string& address) const;

 private:
  struct Move {
    std::vector<Member> members;  // as they were stored when the node started at a new address

    static void Fields(auto& self, auto& visit) { visit(self.members); }
  };
  struct Moves {
    std::vector<Move> all;

    static void Fields(auto& self, auto& visit) { visit(self.all); }
  };

  Status Read();
  Status Write() const;
  // Returns whether the move has stayed within its cluster, or all its addresses are replaced.
  bool IsOver(const Move& move) const;

  const NodeContext& context_;
  const Transport& transport_;
  const RaftGroup& group_;
  Moves moves_;
  bool is_unsaved_ = false;
  bool save_fails_ = false;
};

}  // namespace beachdb::cluster
