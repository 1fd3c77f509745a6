// One node of a cluster, as the server sees it. The server calls Open, Start, HandOver (only for a
// graceful stop), CancelAdministration, StopThreads and Close, in that order and on one thread.
// The other methods are thread-safe. In a sharded cluster, this node's group is the root.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "peers/peer_identity.h"
#include "raft_store/member_directory.h"
#include "replication/group_node.h"
#include "replication/health/watchdog.h"
#include "replication/shards/shared_links.h"

namespace beachdb::cluster {

class RootLoop;

struct NodeOptions {
  Options engine;
  std::vector<std::unique_ptr<net::Listener>> listeners = {};  // on the peer port
  Addresses addresses = {};
  PeerSecurity security = {};
  std::vector<std::string> peers = {};
  std::uint32_t version = kProtocolVersion;  // the newest version that the node claims to know
  Clock* ttl_clock =
      nullptr;  // the source of the cluster's time; the service's clock if it is null
  // These functions decide whether a new cluster may start without any data, or with this node's
  // keys. An error ends the node, except that `--cluster auto` reports kIoError, waits and asks
  // again. They may block for seconds, and run on any thread. Both or neither are empty.
  std::function<Status()> may_start_empty = {};
  std::function<Status()> may_start_with_keys = {};
  // Is called once the member's own database is open, which may be after Start. It may be empty.
  std::function<void()> on_database_open = {};
};

class ClusterNode final : public GroupNode {
 public:
  explicit ClusterNode(Clock& clock);
  ~ClusterNode() override;

  // Opens the database and the Raft log. A directory that is not a member's first starts a cluster
  // or prepares to join one, as the option `cluster` says. If the node must hear from its peers
  // first, it opens only an empty database in memory, and does the rest after Start (see lobby.h).
  Status Open(service::Shard& shard, net::Network& network, NodeOptions options);
  Status Start(NodeCallbacks callbacks);
  // Returns whether the node still waits for its peers before it opens its directory.
  bool is_in_lobby() const { return is_in_lobby_; }
  void StopThreads() { JoinLoop(); }
  void Close();  // REQUIRES: no thread calls Step any more.

  void ShareCursor(std::uint64_t cursor, const std::string& key) override;
  void BeginClientRound(const std::shared_ptr<ClientRound>& round) override;

  // Returns the watches that the root's children continue. Call it once, after seal() has a value.
  std::vector<OpenWatch> TakeOpenWatches() { return shared().sequencer.open_watches.Take(); }
  // Returns the free disk space that all replicas of this node need, or 0 if it is not known yet.
  std::uint64_t reserve_bytes() const { return shared().loop.reserve_bytes; }
  SharedLinks& links() { return links_; }
  Watchdog& watchdog() { return watchdog_; }
  // The next four functions ask the root's leader once, and do not block. The caller repeats a call
  // until it sees the effect in members() or seal().
  //
  // Gives the root its sharding settings, after which its leaders seal it by themselves. From then
  // until it is emptied, the root changes neither its members nor its settings. The leader ignores
  // the request unless the cluster has kOldestVersion, and all members are live voters.
  void BeginSharding(const Layout& layout);
  // Replaces the settings if they are still `expected`. The layout cannot change.
  void ChangeSettings(const ShardingSettings& expected, const ShardingSettings& settings);
  // Deletes the keys of the sealed root. REQUIRES: both children have committed an entry.
  void EmptyRoot();
  // Removes the node if it is still draining or banned. The caller checks that it is drained.
  void RemoveMember(NodeId node);

 private:
  using LobbyWait = std::function<Result<NodeIdentity>()>;

  void CreateContext(service::Shard& shard, net::Network& network, NodeId id);
  // Opens the database and creates the Raft loop. Returns the state of the database.
  Result<AppliedState> OpenMember(NodeIdentity identity);
  // Prepares the node to call `wait` before it opens its directory.
  Status OpenLobby(LobbyWait wait);
  Status OpenToForm(service::Shard& shard, net::Network& network,
                    const std::optional<NodeIdentity>& stored);
  Status OpenToRejoin(const NodeIdentity& old, const Error& damage);
  Status PassLobby();
  void Run();
  void AskLeader(std::string message);

  Clock& clock_;
  NodeOptions options_;
  SharedLinks links_{[this] { shared().loop_inbox.Notify(); },
                     [this](std::string_view name) { context().service.NoteHazard(name); }};
  LobbyWait lobby_wait_;  // is empty if Open has opened the directory
  std::atomic<bool> is_in_lobby_{false};
  std::unique_ptr<RootLoop> loop_;
  Watchdog watchdog_;
};

}  // namespace beachdb::cluster
