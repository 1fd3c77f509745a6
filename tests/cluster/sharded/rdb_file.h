// Fetches the snapshot that `redis-cli --rdb` receives from a simulated node.
#pragma once

#include <cstddef>
#include <string>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Returns the RDB file that SYNC sends, or an empty string if it is incomplete.
inline std::string RdbFileFrom(SimCluster& sim, int via) {
  constexpr std::size_t kMarkAt = 5, kMarkSize = 40, kFileAt = kMarkAt + kMarkSize + 2;
  RespClient client = sim.Connect(via);
  EXPECT_EQ(client.Ask("REPLCONF capa eof rdb-only 1"), "OK");
  client.Send("SYNC");
  std::string received, buffer(64u << 10, '\0');
  sim.WaitUntil("the server has closed the connection", [&] {
    const Result<std::size_t> got = client.stream().Read(buffer);
    if (got.ok()) received.append(buffer, 0, *got);
    return !got.ok();
  });
  if (received.size() < kFileAt + kMarkSize ||
      !received.ends_with(received.substr(kMarkAt, kMarkSize)))
    return "";
  return received.substr(kFileAt, received.size() - kFileAt - kMarkSize);
}

}  // namespace beachdb::cluster_test
