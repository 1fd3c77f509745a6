// A sender and a fetcher on separate simulated disks, connected by channels in memory.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "base/random.h"
#include "io/environment_over.h"
#include "raft_store/member_directory.h"
#include "server_base/served_db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"
#include "snapshots/snapshot_fetcher.h"
#include "snapshots/snapshot_sender.h"

namespace beachdb::cluster {

// Sees each message before it is sent. It may change the message, or return false to break the
// link.
using Tamper = std::function<bool(std::string& message)>;

class MemoryChannel final : public Channel {
 public:
  struct Link {
    std::array<std::deque<std::string>, 2> inboxes;
    bool closed = false;
  };

  MemoryChannel(SimScheduler& scheduler, std::shared_ptr<Link> link, std::size_t side,
                PeerIdentity peer, Tamper tamper)
      : scheduler_(scheduler),
        link_(std::move(link)),
        side_(side),
        peer_(std::move(peer)),
        tamper_(std::move(tamper)) {}
  ~MemoryChannel() override { link_->closed = true; }

  const PeerIdentity& peer() const override { return peer_; }
  Status Send(std::string_view message, std::uint64_t /*timeout_nanos*/) override {
    std::string sent(message);
    if (!link_->closed && tamper_ && !tamper_(sent)) link_->closed = true;
    if (link_->closed) return Error(Code::kShutDown, "the link is closed");
    link_->inboxes[1 - side_].push_back(std::move(sent));
    return OkStatus();
  }
  Result<std::string> Receive(std::uint64_t timeout_nanos) override {
    std::deque<std::string>& inbox = link_->inboxes[side_];
    scheduler_.SleepUntil(scheduler_.Now() + timeout_nanos,
                          [&] { return link_->closed || !inbox.empty(); });
    if (inbox.empty()) return Error(Code::kShutDown, "the link is closed or silent");
    std::string message = std::move(inbox.front());
    inbox.pop_front();
    return message;
  }
  void Cancel() override { link_->closed = true; }

 private:
  SimScheduler& scheduler_;
  const std::shared_ptr<Link> link_;
  const std::size_t side_;
  const PeerIdentity peer_;
  const Tamper tamper_;
};

inline Options MemberOptions(Environment& environment) {
  return {.memory_budget = 4u << 20,
          .write_buffer = 256u << 10,
          .log_owner = LogOwner::kCaller,
          .log = [](LogLevel, std::string_view) {},
          .environment = &environment};
}

inline Status NoPreparation(Db& /*db*/) { return OkStatus(); }

// The sender's data directory is /a, and the fetcher's is /b.
struct TransferRig {
  static constexpr std::uint64_t kRate = 128u << 10;  // gives pieces of 8 KiB
  static constexpr std::uint64_t kTableBytes = 30'000;

  // Runs `test` on a simulated thread. The sender starts with two keys, each in its own table.
  static void Run(std::uint64_t seed, SimDisk& target_disk,
                  const std::function<void(TransferRig&)>& test) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SimDisk source_disk;
    SimWorld world(source_disk, seed, SimWorld::Threads::kInterleaved);
    world.Run([&] {
      TransferRig rig(world, target_disk);
      test(rig);
    });
  }

  TransferRig(SimWorld& sim, SimDisk& target_disk) : world(sim), target(sim, target_disk) {
    cluster = InitCluster("/a", MemberOptions(world), {"a:1", "a:2"})->cluster;
    EXPECT_TRUE(source.Open().ok());
    AddTable();
    AddTable();
    EXPECT_TRUE(target.files().CreateDirectory("/b").ok());
    RestartFetcher();
  }

  // Applies one entry, whose key is its index, and flushes it.
  void AddTable() {
    const std::shared_ptr<Db> db = source.Current();
    const std::uint64_t index = db->AppliedIndex() + 1;
    EXPECT_TRUE(db->Put(std::to_string(index), ValueAt(index), {.applied_index = index}).ok());
    EXPECT_TRUE(db->Flush().ok());
  }
  static std::string ValueAt(std::uint64_t index) {
    std::string value;
    for (Random random(index); value.size() < kTableBytes;) value += std::to_string(random.Next());
    return value;
  }

  void RestartFetcher() {
    fetcher.emplace(target, network, "/b", logger, [this] { finished = true; });
  }

  void StartFetch(std::uint64_t index_min, const Tamper& tamper = nullptr) {
    finished = false;
    const Tamper counting = [this, tamper](std::string& message) {
      if (tamper && !tamper(message)) return false;
      bytes_sent += message.size();
      return true;
    };
    fetcher->Start(
        [this, counting]() -> Result<std::unique_ptr<Channel>> {
          const auto link = std::make_shared<MemoryChannel::Link>();
          sender.Serve(std::make_unique<MemoryChannel>(
              world.scheduler(), link, 0, PeerIdentity{{cluster}, 2, 2, "b:1"}, counting));
          return std::unique_ptr<Channel>(std::make_unique<MemoryChannel>(
              world.scheduler(), link, 1, PeerIdentity{{cluster}, 1, 1, "a:1"}, nullptr));
        },
        index_min);
  }
  Result<FetchedSnapshot> AwaitResult() {
    world.scheduler().WaitUntil("the result of the fetch", [this] { return finished; });
    return *fetcher->TakeResult();
  }
  Result<FetchedSnapshot> Fetch(std::uint64_t index_min, const Tamper& tamper = nullptr) {
    StartFetch(index_min, tamper);
    return AwaitResult();
  }
  void PassSeconds(std::uint64_t seconds) { world.clock().SleepNanos(seconds * 1'000'000'000); }

  SimWorld& world;
  SimNetwork network{world};
  EnvironmentOver<FaultFileSystem> target;
  const Logger logger{[](LogLevel, std::string_view) {}};
  ClusterId cluster = 0;
  std::uint64_t bytes_sent = 0;
  bool finished = false;
  ServedDb source{world.file_system(), "/a", MemberOptions(world), NoPreparation};
  SnapshotSender sender{network, source, "/a", [] { return kRate; }, logger};
  std::optional<SnapshotFetcher> fetcher;
};

// Returns whether `db` holds exactly the sender's state at `index`.
inline bool HoldsStateAt(const Db& db, std::uint64_t index) {
  for (std::uint64_t key = 2; key <= index; ++key) {
    const auto value = db.Get(std::to_string(key));
    if (!value.ok() || *value != TransferRig::ValueAt(key)) return false;
  }
  return db.AppliedIndex() == index;
}

inline testing::AssertionResult IsSnapshotAt(TransferRig& rig,
                                             const Result<FetchedSnapshot>& fetched,
                                             std::uint64_t index) {
  if (!fetched.ok()) return testing::AssertionFailure() << fetched.error().message();
  const Result<Db> db = Db::OpenReadOnly("/b/" + fetched->folder, MemberOptions(rig.target));
  if (!db.ok()) return testing::AssertionFailure() << db.error().message();
  return testing::AssertionResult(HoldsStateAt(*db, index) &&
                                  fetched->state.position.index == index &&
                                  fetched->state.cluster == rig.cluster);
}

}  // namespace beachdb::cluster
