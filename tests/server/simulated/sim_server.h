// A test fixture that runs a complete server in the simulation. Its commit log lets a test delay
// commits and choose their outcomes.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/client.h"
#include "daemon/server.h"
#include "server_base/local_commit_log.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"
#include "tests/support/resp_client.h"

namespace beachdb::server_test {

using testing::HasSubstr;
using testing::StartsWith;

class ScriptedLog final : public LocalCommitLog {
 public:
  using LocalCommitLog::LocalCommitLog;

  // Keeps all further proposals pending until the test calls Decide or Release. Up to `depth`
  // proposals may be pending at once.
  void HoldTurns(std::size_t depth = 1) { held_depth_ = depth; }
  void HoldBarriers() { barriers_pass_ = false; }
  void Decide(ProposalOutcome end) {
    verdicts_.push_back({.outcome = end, .why = Error(Code::kBusy, "another leader")});
    wake_();
  }
  void Release() {
    held_depth_ = 0;
    barriers_pass_ = true;
    wake_();
  }

  void OnProgress(std::function<void()> wake) override { wake_ = std::move(wake); }
  std::size_t depth() const override { return std::max<std::size_t>(held_depth_, 1); }
  std::optional<ProposalResult> TakeResult() override {
    if (verdicts_.empty()) return held_depth_ > 0 ? std::nullopt : std::optional(ProposalResult());
    const ProposalResult first = verdicts_.front();
    verdicts_.pop_front();
    return first;
  }
  bool HasPassed(std::uint64_t /*barrier*/) const override { return barriers_pass_; }
  bool allows_extensions() const override { return extensions_allowed; }

  bool extensions_allowed = true;

 private:
  std::size_t held_depth_ = 0;
  bool barriers_pass_ = true;
  std::deque<ProposalResult> verdicts_;
  std::function<void()> wake_;
};

struct SimServer {
  explicit SimServer(std::uint64_t seed = 1) : world(fs, seed, SimWorld::Threads::kInterleaved) {}

  void Run(const std::function<void()>& body) {
    world.Run([&] {
      Start();
      body();
      fs.Heal();
      log.Release();
      server.reset();
    });
  }
  void Start() {
    const auto note = [this](LogLevel, std::string_view line) { logged.append(line).append("\n"); };
    server.emplace(settings, server::ServerContext{world, network, log, note, [] {},
                                                   [] { return service::ProcessUsage(); }});
    const Status started = server->Start(access);
    if (!started.ok()) throw std::runtime_error(started.ToString());
  }
  // Simulates a power cut, which loses all unsynced data, and then restarts the server.
  void CutPower() {
    fs.Freeze();
    server.reset();
    fs.Heal();
    disk.CutPower({}, 1);
    Start();
  }

  // Makes SETRANGE store whole values instead of chunks. A test can then cause a large write or
  // store a large record with a small request.
  void KeepStringsWhole() { settings.inline_size = UINT32_MAX; }

  RespClient Connect() { return {network, settings.port}; }
  std::string Ask(const std::string& lines) { return Connect().Ask(lines); }
  Client Native(ClientOptions options = {}) {
    options.network = &network;
    return *Client::Connect("sim", options);
  }
  // Advances the simulated time. Time only advances when every thread is blocked, so the server has
  // done all the work that it can when this returns.
  void Pass(std::uint64_t ms = 1) { world.clock().SleepNanos(ms * service::kMillisecond); }
  service::Service& service() { return server->service(); }
  service::Shard& shard() { return service().shard(); }
  Db& db() { return *shard().db.Current(); }

  SimDisk disk;
  FaultFileSystem fs{disk};
  SimWorld world;
  SimNetwork network{world};
  ScriptedLog log{world.clock()};
  service::Settings settings{.dir = "/db", .bind = "sim", .memory = 8u << 20, .read_threads = 2};
  server::Access access;
  std::string logged;
  std::optional<server::Server> server;
};

// Defines a test whose body runs inside the simulation, and can use the members of SimServer
// directly.
#define SIM_TEST(suite, name)           \
  struct suite##name : SimServer {      \
    void Body();                        \
  };                                    \
  TEST(suite, name) {                   \
    suite##name test;                   \
    test.Run([&test] { test.Body(); }); \
  }                                     \
  void suite##name::Body()

}  // namespace beachdb::server_test
