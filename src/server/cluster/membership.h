// The members of a cluster and their addresses.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "cluster/ids.h"

namespace beachdb::cluster {

// The addresses that a node advertises, each as "host:port". A host may be a name.
struct Addresses {
  std::string peer;
  std::string client;
  std::string sentinel = {};  // empty if the node has no Sentinel port

  friend bool operator==(const Addresses&, const Addresses&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.peer, self.client, self.sentinel); }
};

struct Member {
  NodeId id = 0;
  bool voter = false;  // A member that is not a voter is a learner.
  Addresses addresses;

  friend bool operator==(const Member&, const Member&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.id, self.voter, self.addresses); }
};

struct Membership {
  static constexpr std::size_t kMembersMax = 15;

  const Member* Find(NodeId id) const {
    const auto found = std::find_if(members.begin(), members.end(),
                                    [id](const Member& member) { return member.id == id; });
    return found == members.end() ? nullptr : &*found;
  }
  bool IsVoter(NodeId id) const { return Find(id) != nullptr && Find(id)->voter; }
  std::size_t voters() const {
    return static_cast<std::size_t>(std::count_if(
        members.begin(), members.end(), [](const Member& member) { return member.voter; }));
  }
  std::size_t majority() const { return voters() / 2 + 1; }

  friend bool operator==(const Membership&, const Membership&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.members); }

  std::vector<Member> members;  // in the order in which they joined
  // The cluster version. Every member understands it, so the leader may write its formats. It only
  // rises, and is stored as the version of the record that holds the members.
  std::uint32_t version = kFirstVersion;
};

}  // namespace beachdb::cluster
