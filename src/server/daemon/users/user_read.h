// A linearizable read of the stored users that does not block. Thread safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "daemon/shard_call.h"
#include "daemon/users/node_users.h"
#include "service/service.h"

namespace beachdb::server {

class UserRead {
 public:
  // Begins to read the shard that has this slot. The result omits the users if their revision has
  // the number `known`.
  UserRead(service::Service& service, cluster::Slot slot, std::uint64_t known);

  // Returns nullopt while the read is in progress. It fails with TRYAGAIN once it is too old for a
  // lease.
  std::optional<Result<ReadUsers>> Poll();
  std::uint64_t began() const { return read_.began; }

 private:
  std::optional<Result<service::StoredUsers>> PollRoot();
  std::optional<Result<service::StoredUsers>> PollShard() const;

  service::Service& service_;
  ReadUsers read_;
  std::optional<ShardCall> call_;  // is used in a sharded cluster
  std::uint64_t barrier_ = 0;      // is used in any other cluster
};

}  // namespace beachdb::server
