#include "service/notify/client_tracking.h"

#include <utility>

#include "base/try.h"
#include "protocol/reply.h"
#include "service/limits/work.h"

namespace beachdb::service {

ClientTracking::ClientTracking(Service& service, std::uint64_t connection,
                               std::shared_ptr<ConnectionMemory> memory, bool broadcast)
    : service_(service),
      connection_(connection),
      tracker_(std::make_shared<Tracker>(connection, broadcast)),
      prefixes_charge_(service.memory, std::move(memory), Charge::Kind::kRetained) {}

ClientTracking::~ClientTracking() {
  service_.tracking->Remove(*tracker_, options_->prefixes);
  service_.clients.Update(connection_, [](ClientInfo& info) { info.tracking.reset(); });
}

Status ClientTracking::Configure(TrackingOptions options) {
  constexpr std::size_t kPrefixBytes = 256;
  std::size_t bytes = 0;
  for (const std::string& prefix : options.prefixes) {
    if (!options_->prefixes.contains(prefix)) bytes += 2 * prefix.size() + kPrefixBytes;
  }
  if (bytes > 0) RETURN_IF_ERROR(prefixes_charge_.Grow(bytes));
  service_.tracking->Add(*tracker_, options.no_loop, options.prefixes);
  options.prefixes.insert(options_->prefixes.begin(), options_->prefixes.end());
  options_ = std::make_shared<const TrackingOptions>(std::move(options));
  has_caching_command = false;
  service_.clients.Update(connection_, [this](ClientInfo& info) { info.tracking = options_; });
  return OkStatus();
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
