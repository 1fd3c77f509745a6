// A test fixture that runs a complete server in the simulation. Its log lets a test hold back turns
// and read barriers.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/client.h"
#include "daemon/server.h"
#include "server_base/standalone_log.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"
#include "tests/support/resp_client.h"

namespace beachdb::server_test {

using testing::HasSubstr;
using testing::StartsWith;

class ScriptedLog : public StandaloneLog {
 public:
  ScriptedLog(SimWorld& world, std::optional<server::Server>& server)
      : StandaloneLog(world.clock()), world_(world), server_(server) {}

  // Makes the sequencer wait before it writes a batch, as if the disk hung, until the test calls
  // PassOneTurn or Release.
  void HoldTurns() { turns_pass_ = false; }
  void PassOneTurn() { turns_pass_ = holds_next_turn_ = true; }
  void HoldBarriers() { barriers_pass_ = false; }
  // Lets the held barriers pass, but holds later ones.
  void PassRequestedBarriers() {
    passed_barrier_ = last_barrier_;
    server_->WakeReactors();
  }
  void Release() {
    turns_pass_ = true;
    holds_next_turn_ = false;
    if (!std::exchange(barriers_pass_, true) && server_) server_->WakeReactors();
  }

  void EndCommands() override {
    StandaloneLog::EndCommands();
    if (!turns_pass_) world_.scheduler().WaitForFlag("the release of a turn", turns_pass_);
    if (std::exchange(holds_next_turn_, false)) turns_pass_ = false;
  }
  std::uint64_t RequestBarrier() override { return ++last_barrier_; }
  bool HasPassed(std::uint64_t barrier) const override {
    return barriers_pass_ || barrier <= passed_barrier_;
  }

 private:
  SimWorld& world_;
  std::optional<server::Server>& server_;
  bool turns_pass_ = true;
  bool holds_next_turn_ = false;
  bool barriers_pass_ = true;
  std::uint64_t last_barrier_ = 0;
  std::uint64_t passed_barrier_ = 0;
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
    const auto note = [this](LogLevel, std::string_view line) {
      logged.append(line).append("\n");
      if (next_log_line_ms != 0) Pass(std::exchange(next_log_line_ms, 0));
    };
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

  // Makes the next `attempts` writes of a batch fail before they reach the WAL, so that the
  // sequencer runs their commands again. The next batch then needs a WAL file that cannot be made.
  void FailBatches(std::uint64_t attempts = 1) {
    Fault fault{.ops = {FileOp::kOpen, FileOp::kRename}, .name = ".wal"};
    const FaultFileSystem::FaultId lasting = fs.Inject(fault);
    // Use up the open WAL file, and the one that the engine may have prepared.
    do {
      ASSERT_TRUE(db().Flush().ok());
      Pass();
    } while (db().Delete("no such key").ok());
    fs.Remove(lasting);
    fault.times = attempts;
    fault.then = [this](const FileCall& /*call*/) { ++failed_batches; };
    fs.Inject(fault);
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
  ScriptedLog log{world, server};
  service::Settings settings{
      .dir = "/db", .bind = "sim", .memory = 8u << 20, .read_threads = 2, .audits_pages = true};
  server::Access access;
  std::string logged;
  std::uint64_t next_log_line_ms = 0;  // The thread that logs next stalls for this time.
  std::uint64_t failed_batches = 0;    // see FailBatches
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
