// Helpers for tests that run a table of scenarios against a SimServer.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::scenario {

// Runs `body` against a new server, so that one row of a table cannot affect the next.
inline void OnNewServer(const std::function<void(SimServer&)>& body) {
  SimServer sim;
  sim.Run([&] { body(sim); });
}

// Stops the server and starts it again, which empties its caches.
inline void Restart(SimServer& sim) {
  EXPECT_TRUE(sim.server->Stop().ok());
  sim.server.reset();
  sim.Start();
}

// Returns the reply. An error is shortened to its first word, because the rest may be reworded.
inline std::string Brief(const std::string& reply) {
  return reply.starts_with('-') ? reply.substr(0, reply.find(' ')) : reply;
}

// Returns the next `count` replies, separated by commas and shortened by Brief.
inline std::string ReadBrief(RespClient& client, std::ptrdiff_t count) {
  std::string replies = Brief(client.Read());
  while (--count > 0) replies += ", " + Brief(client.Read());
  return replies;
}

// Sends one inline command per line, and returns the replies as ReadBrief does.
inline std::string AskBrief(RespClient& client, const std::string& lines) {
  return ReadBrief(client.Send(lines), 1 + std::count(lines.begin(), lines.end(), '\n'));
}

// Returns the value of one field of INFO, or "(absent)".
inline std::string InfoField(RespClient& client, const std::string& name) {
  const std::string info = client.Ask("INFO all");
  const std::size_t line = info.find("\n" + name + ":");
  if (line == std::string::npos) return "(absent)";
  const std::size_t begin = line + name.size() + 2;
  return info.substr(begin, info.find('\r', begin) - begin);
}

// Keeps the sequencer busy, so that later writes wait until the test calls `sim.log.Release()`.
// `blocker` sends the write that occupies the sequencer, and has one reply to read afterwards.
inline void BlockWrites(SimServer& sim, RespClient& blocker) {
  sim.log.HoldTurns();
  blocker.Send("DEL nothing");
  sim.Pass();
}

// Reloads the users. The user "default" is an admin with the password "root", and the user "shop"
// has the password "till" and the given prefixes.
inline void SetShopRights(SimServer& sim, std::vector<std::string> reads,
                          std::vector<std::string> writes) {
  if (sim.access.users.empty()) {
    sim.access.users = {
        {.name = "default", .password_hash = *service::HashPassword("root", 2), .admin = true},
        {.name = "shop", .password_hash = *service::HashPassword("till", 2)}};
  }
  sim.access.users[1].reads = std::move(reads);
  sim.access.users[1].writes = std::move(writes);
  sim.server->ReplaceAccess(sim.access);
}

// Returns a new connection on which `lines` have run.
inline RespClient ConnectAfter(SimServer& sim, const std::string& lines) {
  RespClient client = sim.Connect();
  EXPECT_THAT(client.Ask(lines), testing::Not(testing::ContainsRegex("(^|, )-[A-Z]")));
  return client;
}

}  // namespace beachdb::server_test::scenario
