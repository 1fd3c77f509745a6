// The snapshots that the shards hold for one open scan (see held_snapshots.h). The destructor
// releases them. If that request is lost, a replica releases its snapshot after scan-timeout.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server_base/ids.h"
#include "server_base/slots.h"
#include "service/auth/login.h"

namespace beachdb::service {

struct Service;

class ShardSnapshots {
 public:
  struct Part {
    cluster::SlotRange slots;
    cluster::NodeId node = 0;
    std::string id;  // in decimal
  };

  ShardSnapshots(Service& service, Login login) : service_(service), login_(std::move(login)) {}
  ShardSnapshots(const ShardSnapshots&) = delete;
  ShardSnapshots& operator=(const ShardSnapshots&) = delete;
  ~ShardSnapshots();

  // Returns the part that has any of these slots, or null. After a split, that is the part of the
  // parent, and the child replies that the snapshot is lost.
  const Part* Find(cluster::SlotRange slots) const;

  std::vector<Part> parts;
  std::uint64_t all_used_at = 0;  // when a request last reached all parts, in monotonic nanoseconds

 private:
  Service& service_;
  const Login login_;
};

}  // namespace beachdb::service
