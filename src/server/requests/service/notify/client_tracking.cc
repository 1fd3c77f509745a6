#include "service/notify/client_tracking.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "protocol/reply.h"
#include "service/call.h"
#include "service/limits/work.h"

namespace beachdb::service {

Status TrackUnnamedKey(Call& call, std::string_view stored) {
  constexpr std::size_t kReportedKeysMax = 256, kReportedKeyBytesMax = 1024;
  Pipeline& pipeline = call.pipeline;
  if (pipeline.client.tracker == nullptr && !pipeline.origin.wants_read_keys) return OkStatus();
  RETURN_IF_ERROR(call.Spend(4 * kEntryWork + call.args.size()));
  if (pipeline.client.tracker != nullptr) {
    call.service.tracking->NoteRead(*pipeline.client.tracker, stored);
    return OkStatus();
  }
  const KeyIndexes named = call.command.spec->KeysOf(call.args);
  for (std::size_t i = named.Front(); i != 0; i = named.After(i)) {
    if (call.args[i] == stored) return OkStatus();
  }
  std::vector<std::string>& keys = pipeline.outcome.read_keys;
  if (!keys.empty() && keys.front().empty()) return OkStatus();
  if (keys.size() == kReportedKeysMax || stored.size() > kReportedKeyBytesMax) {
    keys = {""};
  } else if (std::ranges::find(keys, stored) == keys.end()) {
    keys.emplace_back(stored);
  }
  return OkStatus();
}

void NoteExpiryOfRead(const Call& call, std::string_view key, std::uint64_t expires_at_ms) {
  Pipeline& pipeline = call.pipeline;
  if (call.service.tracking->has_prefixes() && IsCacheable(*call.command.spec))
    call.service.tracking->NoteExpiryUnderPrefixes(key, expires_at_ms);
  if (call.service.remote_subscribers.has_prefixes() && IsCacheable(*call.command.spec))
    call.service.remote_subscribers.NoteExpiry(key, expires_at_ms);
  if ((pipeline.client.tracker == nullptr && !pipeline.is_forwarded()) ||
      !IsCacheable(*call.command.spec))
    return;
  if (pipeline.client.tracker != nullptr) {
    call.service.tracking->NoteExpiry(*pipeline.client.tracker, key, expires_at_ms);
  } else if (pipeline.outcome.first_expiry_ms == 0 ||
             expires_at_ms < pipeline.outcome.first_expiry_ms) {
    pipeline.outcome.first_expiry_ms = expires_at_ms;
  }
}

ClientTracking::ClientTracking(Service& service, std::uint64_t connection,
                               std::shared_ptr<ConnectionMemory> memory, bool broadcast)
    : service_(service),
      connection_(connection),
      tracker_(std::make_shared<Tracker>(connection, broadcast)),
      prefixes_charge_(service.memory, std::move(memory), Charge::Kind::kRetained) {}

ClientTracking::~ClientTracking() {
  service_.tracking->Remove(*tracker_, options_->prefixes);
  for (const std::string& prefix : options_->prefixes)
    service_.channels.Remove({Subscription::Kind::kCachedPrefix, prefix}, connection_);
  service_.clients.Update(connection_, [](ClientInfo& info) { info.tracking.reset(); });
}

Result<std::uint64_t> ClientTracking::Configure(TrackingOptions options) {
  constexpr std::size_t kPrefixBytes = 256;
  std::size_t bytes = 0;
  for (const std::string& prefix : options.prefixes) {
    if (!options_->prefixes.contains(prefix)) bytes += 2 * prefix.size() + kPrefixBytes;
  }
  if (bytes > 0) RETURN_IF_ERROR(prefixes_charge_.Grow(bytes));
  service_.tracking->Add(*tracker_, options.no_loop, options.prefixes);
  std::uint64_t change = 0;
  for (const std::string& prefix : options.prefixes) {
    if (service_.cluster != nullptr)
      change =
          service_.channels.Add({Subscription::Kind::kCachedPrefix, prefix}, connection_).change;
  }
  options.prefixes.insert(options_->prefixes.begin(), options_->prefixes.end());
  options_ = std::make_shared<const TrackingOptions>(std::move(options));
  has_caching_command = false;
  service_.clients.Update(connection_, [this](ClientInfo& info) { info.tracking = options_; });
  return change;
}

template <typename Visit>
bool ClientTracking::VisitReadKeys(const Pipeline& pipeline, std::size_t from, std::size_t to,
                                   Visit visit) {
  // This limits the time for which one pipeline occupies the reactor. Only a single very large
  // command or transaction can exceed it.
  constexpr std::size_t kKeysMax = Pipeline::kBytesMax / sizeof(std::string_view);
  std::size_t visited = 0;
  bool has_script = false;
  for (std::size_t index = from; index < to; ++index) {
    const Command& command = pipeline.commands()[index];
    if (command.spec == nullptr) continue;
    // A script registers the keys that it reads (see Call::RunNested). In a cluster it may run on
    // another node, so its declared keys are registered here.
    const bool is_script = command.spec->has(kScripting);
    has_script = has_script || is_script;
    if (is_script ? service_.cluster == nullptr : !IsCacheable(*command.spec)) continue;
    const Arguments args = pipeline.ArgsOf(command);
    const KeyIndexes keys = command.spec->KeysOf(args);
    visited += keys.count();
    if (visited > kKeysMax) {
      service_.tracking->InvalidateAllFor(*tracker_);
      break;
    }
    for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) visit(args[i]);
  }
  return visited > 0 || has_script;
}

bool ClientTracking::BeforeRun(const Pipeline& pipeline) {
  // A blocking command is the last of its pipeline (see Session::Admit). Invalidations cannot wait
  // for its reply, so AfterRun invalidates the keys that it has read.
  if (pipeline.client.tracker == nullptr || pipeline.WaitMsAt(pipeline.next)) return false;
  const bool reads =
      VisitReadKeys(pipeline, pipeline.next, pipeline.commands().size(),
                    [this](std::string_view key) { service_.tracking->NoteRead(*tracker_, key); });
  if (reads) read_slots_ |= BitsOf(cluster::SlotsOf(pipeline.shard->number));
  return reads;
}

void ClientTracking::AfterRun(Pipeline& pipeline, std::size_t from) {
  const std::uint64_t expires_at_ms = std::exchange(pipeline.outcome.first_expiry_ms, 0);
  if (pipeline.client.tracker == nullptr) return;
  Tracking& tracking = *service_.tracking;
  // A write may have come between the read on the other node and a new registration. The key stays
  // registered after this invalidation, so the client can keep the result of its next read.
  for (const std::string& key : std::exchange(pipeline.outcome.read_keys, {})) {
    if (key.empty()) return tracking.InvalidateAllFor(*tracker_);
    if (tracking.NoteRead(*tracker_, key)) tracking.InvalidateKeyFor(*tracker_, key);
    if (expires_at_ms != 0) tracking.NoteExpiry(*tracker_, key, expires_at_ms);
  }
  if (pipeline.WaitMsAt(from)) {
    VisitReadKeys(pipeline, from, pipeline.next,
                  [&](std::string_view key) { tracking.InvalidateKeyFor(*tracker_, key); });
  } else if (expires_at_ms != 0) {
    VisitReadKeys(pipeline, from, pipeline.next, [&](std::string_view key) {
      tracking.NoteExpiry(*tracker_, key, expires_at_ms);
    });
  }
}

ClientTracking::SlotBits ClientTracking::BitsOf(cluster::SlotRange slots) {
  constexpr std::size_t kSlotsPerBit = cluster::kSlots / cluster::kShardsMax;
  const SlotBits all = ~SlotBits();
  return (all << (slots.first / kSlotsPerBit)) & ~(all << (slots.last / kSlotsPerBit + 1));
}

// A BCAST client may read through other connections.
bool ClientTracking::MayCache(cluster::SlotRange slots) const {
  return options_->broadcast || (read_slots_ & BitsOf(slots)).any();
}

void ClientTracking::InvalidateAll() {
  service_.tracking->InvalidateAllFor(*tracker_);
  read_slots_.reset();
}

std::vector<std::string> ClientTracking::Take(const User* user, std::uint64_t& work) {
  std::vector<std::string> encoded;
  for (const auto& message : service_.tracking->Take(*tracker_)) {
    std::string keys;
    protocol::Reply reply(keys, protocol::Dialect::kResp2);
    std::size_t count = 0;
    for (const auto& [key, writer] : message->keys) {
      work += kEntryWork + key.size();
      const bool is_own = options_->no_loop && writer == connection_;
      if (is_own || user == nullptr || !user->May(Right::kRead, key)) continue;
      reply.Bytes(key);
      ++count;
    }
    if (count > 0) reply.EncloseSince(0, count);
    if (count > 0 || message->keys.empty()) encoded.push_back(std::move(keys));
  }
  return encoded;
}

}  // namespace beachdb::service
