// The registry of open connections. CLIENT LIST, INFO and the slow log use it to read the state of
// connections that belong to other threads.
//
// Thread safety: Clients is thread-safe. Any thread may read a ClientActivity, but only the
// connection's own thread writes to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "service/command_spec.h"
#include "service/notify/channels.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

struct TrackingOptions;

// The part of a connection's state that can change with every request. It is updated without a
// lock.
struct ClientActivity {
  // Counts a command, and records it as the latest one. `spec` is nullptr for an unknown command.
  void NoteCommand(const CommandTable& table, const CommandSpec* spec, Arguments args);
  // Returns the name of the latest command, or "NULL" if it was unknown or there was none.
  std::string LatestCommand(const CommandTable& table) const;

  // Records the number of queued commands, or nullopt outside a transaction.
  void NoteTransaction(std::optional<std::size_t> count) {
    Update(queued, count ? *count : kNoTransaction);
  }
  void NoteBuffers(std::size_t unparsed, std::size_t input_capacity, std::size_t unsent,
                   std::size_t total) {
    Update(unparsed_bytes, unparsed);
    Update(input_capacity_bytes, input_capacity);
    Update(unsent_bytes, unsent);
    Update(memory_bytes, total);
  }
  void NoteReceived(std::size_t bytes, std::uint64_t now) {
    Increase(bytes_received, bytes);
    received_at = now;
  }
  void NoteSent(std::size_t bytes) { Increase(bytes_sent, bytes); }
  RelaxedAtomic& Subscriptions(Subscription::Kind kind) {
    using enum Subscription::Kind;
    return kind == kChannel ? channels : kind == kPattern ? patterns : shard_channels;
  }
  bool subscribes() const { return channels + patterns + shard_channels > 0; }

  static constexpr std::uint64_t kNoTransaction = UINT64_MAX;
  RelaxedAtomic received_at;  // monotonic nanoseconds; 0 before the first request
  RelaxedAtomic channels, patterns, shard_channels;
  RelaxedAtomic paused;       // 1 while CLIENT PAUSE holds a command back
  RelaxedAtomic closed;       // 1 once the connection accepts no more requests or messages
  RelaxedAtomic waits;        // the number of blocking commands in progress
  RelaxedAtomic timed_waits;  // the number of those commands that have a timeout
  RelaxedAtomic no_touch;     // a copy of ClientInfo::no_touch, which Clients::Update maintains
  RelaxedAtomic queued = kNoTransaction;
  RelaxedAtomic unparsed_bytes, input_capacity_bytes, unsent_bytes, memory_bytes;
  RelaxedAtomic commands, bytes_received, bytes_sent;  // the totals since the client connected

 private:
  // A field has only one writer, so this avoids the locked instruction of RelaxedAtomic::Add.
  static void Increase(RelaxedAtomic& field, std::uint64_t amount) { field = field + amount; }
  // Stores the value only if it differs. Most requests change nothing, and skipping the store
  // avoids dirtying the cache line.
  static void Update(RelaxedAtomic& field, std::uint64_t value) {
    if (field != value) field = value;
  }

  // The latest command, as 1 + its index in the command table, or 0 if there is none.
  RelaxedAtomic command_;
  // The latest subcommand, as 1 + its index in AllSubcommands(), or 0 if there is none.
  RelaxedAtomic subcommand_;
};

// The properties of a connection that CLIENT INFO and CLIENT LIST report.
struct ClientInfo {
  std::uint64_t id = 0;
  std::string address = {};
  std::uint64_t since = 0;  // when the client connected, in monotonic nanoseconds
  std::string local_address = {};
  int descriptor = -1;
  std::string name = {};
  std::string user = {};
  std::string library = {};
  std::string library_version = {};
  int database = 0;
  int resp = 2;
  bool no_evict = false;
  bool no_touch = false;
  bool monitors = false;
  std::shared_ptr<const TrackingOptions> tracking = {};  // null while tracking is off
  std::shared_ptr<ClientActivity> activity = std::make_shared<ClientActivity>();

  // Restores the properties that a client can change to their defaults.
  void Reset();
};

class Clients {
 public:
  void Add(const ClientInfo& info) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    clients_.insert_or_assign(info.id, info);
  }
  // Calls `edit` with the connection's entry, under the lock. Does nothing if the connection is
  // closed, which can happen because a transaction may outlive its connection.
  template <typename Edit>
  void Update(std::uint64_t id, const Edit& edit) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    const auto found = clients_.find(id);
    if (found == clients_.end()) return;
    edit(found->second);
    found->second.activity->no_touch = found->second.no_touch ? 1 : 0;
  }
  void Remove(std::uint64_t id) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    clients_.erase(id);
  }
  // Returns a copy of the connection's entry. If the connection is closed, the result contains only
  // the ID.
  ClientInfo InfoOf(std::uint64_t id) const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return clients_.contains(id) ? clients_.at(id) : ClientInfo{id};
  }
  std::vector<ClientInfo> All() const EXCLUDES(mu_);
  // Calls `visit` for the connections with IDs from `first` to `last` inclusive, in order, until it
  // returns false. The lock is held during each call, so `visit` must not use the registry. The
  // lock is released after every 64 connections.
  void Visit(std::uint64_t first, std::uint64_t last,
             const std::function<bool(const ClientInfo&)>& visit) const EXCLUDES(mu_);

  struct Totals {
    std::uint64_t subscribers = 0, timed_waiters = 0, input_bytes_max = 0, output_bytes_max = 0;
  };
  // Some clients ask for these figures on every new connection. They are therefore reused for a
  // tenth of a second for each thousand connections.
  Totals TotalsAt(std::uint64_t now) EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::map<std::uint64_t, ClientInfo> clients_ GUARDED_BY(mu_);
  Totals totals_ GUARDED_BY(mu_);
  std::uint64_t totals_expire_at_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb::service
