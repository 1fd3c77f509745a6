// The state of client-side caching for one connection that has switched it on. It registers the
// keys that the connection reads, and encodes the connection's invalidations. See tracking.h.
//
// Keys are always registered on the connection's own node, even if the leader runs the command.
//
// Thread safety: none. Only the thread that owns the connection uses it.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "service/limits/budget.h"
#include "service/notify/tracking.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/session/clients.h"

namespace beachdb::service {

// A RESP2 connection receives invalidations as messages of this channel.
inline constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

// The options of CLIENT TRACKING.
struct TrackingOptions {
  bool redirect_is_broken() const { return redirect != 0 && target->closed != 0; }

  std::uint64_t redirect = 0;  // the connection that receives the invalidations; 0 for this one
  std::shared_ptr<const ClientActivity> target;  // the activity of the connection `redirect`
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
  Tracking::Prefixes prefixes;
};

// Returns whether a client may cache the replies of this command.
inline bool IsCacheable(const CommandSpec& spec) {
  return !spec.writes() && !spec.has(kScripting) && !spec.is(Special::kWatch);
}

// Registers a stored key that a script or a pattern of SORT_RO is about to read, if the client
// tracks keys. If the client is on another node, the key goes back with the reply.
Status TrackUnnamedKey(Call& call, std::string_view stored);
// Tells client-side caching when a key that the command has read expires.
void NoteExpiryOfRead(const Call& call, std::string_view key, std::uint64_t expires_at_ms);

class ClientTracking {
 public:
  // Creates the state of a connection. Tracking begins with the first successful Configure.
  ClientTracking(Service& service, std::uint64_t connection,
                 std::shared_ptr<ConnectionMemory> memory, bool broadcast);
  ClientTracking(const ClientTracking&) = delete;
  ClientTracking& operator=(const ClientTracking&) = delete;
  ~ClientTracking();

  // Replaces the options, but keeps the earlier prefixes. Returns TRYAGAIN, and changes nothing, if
  // the new prefixes do not fit into the memory budget. The result is the change that the other
  // nodes must learn (see Session::AwaitChange).
  Result<std::uint64_t> Configure(TrackingOptions options);
  const TrackingOptions& options() const { return *options_; }

  // Returns whether the reads of the connection's next command are tracked.
  bool tracks_next() const { return options_->opt_in ? has_caching_command : !has_caching_command; }
  const std::shared_ptr<Tracker>& tracker() const { return tracker_; }

  // Registers the keys that the remaining commands of the pipeline read. The connection calls it
  // each time before it runs or submits the pipeline. If it returns true, the connection must not
  // call Take until it has queued the replies.
  bool BeforeRun(const Pipeline& pipeline);
  // Finishes the commands from index `from` on, for which a worker has returned replies.
  void AfterRun(Pipeline& pipeline, std::size_t from);

  // Removes the queued invalidations, and returns each as an encoded array of the keys that `user`
  // may read. An empty string invalidates all keys. The cost is added to `work`.
  std::vector<std::string> Take(const User* user, std::uint64_t& work);

  // Returns whether the client may have cached a key of these slots.
  bool MayCache(cluster::SlotRange slots) const;
  // Queues an invalidation of all keys.
  void InvalidateAll();

  // True from CLIENT CACHING until the end of the next command or transaction.
  bool has_caching_command = false;

 private:
  // Each bit stands for an equal range of the slots.
  using SlotBits = std::bitset<cluster::kShardsMax>;
  static SlotBits BitsOf(cluster::SlotRange slots);

  // Calls `visit` with each key that the commands in [from, to) are known to read. If there are too
  // many, it stops and invalidates all keys instead. Returns whether a command may read any key.
  template <typename Visit>
  bool VisitReadKeys(const Pipeline& pipeline, std::size_t from, std::size_t to, Visit visit);

  Service& service_;
  const std::uint64_t connection_;
  const std::shared_ptr<Tracker> tracker_;
  std::shared_ptr<const TrackingOptions> options_ = std::make_shared<TrackingOptions>();
  Charge prefixes_charge_;
  SlotBits read_slots_;  // since the last call of InvalidateAll
};

}  // namespace beachdb::service
