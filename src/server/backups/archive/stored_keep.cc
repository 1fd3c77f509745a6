#include "archive/stored_keep.h"

#include <algorithm>
#include <map>
#include <utility>

#include "archive/catalog.h"
#include "archive/node_file.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr NodeFile kKeepFile{"ARCHIVE_KEEP", "beachdb-archive-keep "};
constexpr std::string_view kKeepFlagClaim = "archive-keep-flag";
constexpr std::string_view kKeepEntryClaim = "archive-keep-entry";
constexpr std::string_view kKeepUnstoredClaim = "archive-keep-unstored";
// A value that only fills a gap has this number, so that it loses against any concurrent change.
constexpr std::uint64_t kFirstKeepNumber = 1;

}  // namespace

StoredKeep::StoredKeep(Environment& environment, const Logger& logger, Options options)
    : environment_(environment),
      logger_(logger),
      directory_(std::move(options.directory)),
      default_nanos_(options.default_nanos),
      cluster_(std::move(options.cluster)),
      is_sharded_(std::move(options.is_sharded)),
      flag_(options.flag.value_or(0)),
      memory_{.flag = flag_} {}

Status StoredKeep::Open() {
  ASSIGN_OR_RETURN(const std::shared_ptr<FileSystem> view,
                   environment_.file_system().Enter(directory_));
  ASSIGN_OR_RETURN(const std::optional<std::string> line, kKeepFile.Read(*view, directory_));
  const auto numbers = line ? kKeepFile.Decode(*line, 3) : std::nullopt;
  if (line && !numbers) logger_.Warning(kKeepFile.DamageText(directory_));
  {
    MutexLock file_lock(file_mu_);
    view_ = view;
    if (numbers) saved_ = Memory{(*numbers)[0], (*numbers)[1], (*numbers)[2]};
    MutexLock lock(mu_);
    // Without a memory, the flag counts as unchanged.
    if (saved_) memory_ = *saved_;
    if (!cluster_) ApplyFlag({});
  }
  Save();
  return OkStatus();
}

void StoredKeep::Set(std::uint64_t nanos) {
  {
    MutexLock lock(mu_);
    // This also replaces an earlier change of the flag that has not applied yet.
    memory_ = {.flag = flag_, .nanos = nanos, .set_ms = NowMs()};
  }
  Save();
}

void StoredKeep::SetFlag(std::optional<std::uint64_t> flag) {
  {
    MutexLock lock(mu_);
    if (std::exchange(flag_, flag.value_or(0)) == flag.value_or(0)) return;
    read_timeline_ = 0;
    if (!cluster_) ApplyFlag({});
  }
  Save();
}

void StoredKeep::Save() {
  MutexLock file_lock(file_mu_);
  Memory memory;
  {
    MutexLock lock(mu_);
    memory = memory_;
  }
  // A node that has not learned the value may still wait for a cluster, in an empty directory.
  if (view_ == nullptr || saved_ == memory || (cluster_ && memory.nanos == 0)) return;
  const Status written = kKeepFile.Write(
      *view_, directory_, kKeepFile.Encode({memory.flag, memory.nanos, memory.set_ms}));
  if (written.ok()) saved_ = memory;
  if (!std::exchange(save_fails_, !written.ok()) && !written.ok())
    logger_.Warning("cannot remember archive-keep yet: " + written.error().message());
}

Result<StoredKeep::Stored> StoredKeep::Read(objects::ObjectStore& store, std::uint64_t timeline) {
  std::map<std::uint64_t, KeepEntry> newest;  // by timeline
  ObjectLister lister(store, std::string(kKeepFolder));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    if (const std::optional<KeepEntry> entry = ParseKeepName(object->name))
      newest[entry->timeline] = std::max(newest[entry->timeline], *entry);
  }
  Stored stored;
  std::pair<std::uint64_t, std::uint64_t> latest;  // the number and the value
  for (const auto& [id, entry] : newest) {
    if (id == timeline) {
      stored.own = entry;
      continue;
    }
    stored.inherited_nanos = std::max(stored.inherited_nanos, entry.nanos);
    latest = std::max(latest, {entry.number, entry.nanos});
  }
  stored.latest_nanos = latest.second;
  return stored;
}

StoredKeep::Peers StoredKeep::AskPeers() const {
  Peers peers;
  if (!cluster_) return peers;
  const std::shared_ptr<const cluster::ClusterStatus> status = cluster_();
  for (const cluster::MemberStatus& one : status->members) {
    if (one.member.id == status->self) continue;
    peers.newest_entry = std::max(peers.newest_entry, ClaimOf(one, kKeepEntryClaim).value_or(0));
    peers.longest_unstored =
        std::max(peers.longest_unstored, ClaimOf(one, kKeepUnstoredClaim).value_or(0));
    if (!one.member.voter && !is_sharded_()) continue;
    const std::optional<std::uint64_t> flag = ClaimOf(one, kKeepFlagClaim);
    // A member of this release makes no claim only if it has no archive.
    if (!one.report || one.report->protocol_version < cluster::kStoredFlagsVersion)
      peers.has_all_flags = false;
    if (!flag) continue;
    peers.shortest_flag = std::min(peers.shortest_flag, *flag);
    peers.longest_flag = std::max(peers.longest_flag, *flag);
  }
  return peers;
}

std::uint64_t StoredKeep::Unstored() const {
  return std::max(memory_.set_ms != 0 ? memory_.nanos : 0,
                  flag_ != memory_.flag ? Configured() : 0);
}

bool StoredKeep::AllVotersHaveFlag(const Peers& peers) const {
  return peers.has_all_flags && peers.shortest_flag >= Configured() &&
         peers.longest_flag <= Configured();
}

bool StoredKeep::Overrides(const Stored& stored) const {
  if (memory_.set_ms == 0) return false;
  // A change that this node could not store at once must not shorten a later one. An entry that
  // the node had already read is earlier, whichever clock has dated it.
  return !cluster_ || !stored.own || memory_.nanos >= stored.own->nanos ||
         stored.own->number <= std::max(memory_.set_ms, entry_number_);
}

std::uint64_t StoredKeep::Resolve(const Stored& stored) const {
  if (Overrides(stored)) return memory_.nanos;
  if (stored.own) return stored.own->nanos;
  // The directory may be an old copy, whose memory lacks the latest change.
  return memory_.nanos != 0 ? std::max(memory_.nanos, stored.latest_nanos) : stored.inherited_nanos;
}

void StoredKeep::ApplyFlag(const Peers& peers) {
  if (flag_ == memory_.flag) return;
  const bool is_removed = flag_ == 0;
  if (is_removed && memory_.nanos == 0) return;
  const bool shortens = Configured() < memory_.nanos;
  if (shortens && !is_removed && !AllVotersHaveFlag(peers)) return;
  memory_.flag = flag_;
  if (shortens && is_removed) return;
  memory_.nanos = Configured();
  memory_.set_ms = NowMs();
}

Status StoredKeep::Step(objects::ObjectStore& store, std::uint64_t timeline) {
  const Peers peers = AskPeers();
  bool is_due = false;
  {
    MutexLock lock(mu_);
    is_due = timeline != read_timeline_ || memory_.set_ms != 0 ||
             peers.newest_entry > std::max(entry_number_, peers_entry_) ||
             (memory_.nanos == 0 && peers.has_all_flags) ||
             (flag_ != memory_.flag && AllVotersHaveFlag(peers));
    // A change during the exchange makes another one due.
    if (is_due) read_timeline_ = timeline;
  }
  Status exchanged = is_due && timeline != 0 ? Exchange(store, timeline, peers) : OkStatus();
  if (!exchanged.ok()) {
    MutexLock lock(mu_);
    read_timeline_ = 0;
  }
  Save();
  return exchanged;
}

Status StoredKeep::Exchange(objects::ObjectStore& store, std::uint64_t timeline,
                            const Peers& peers) {
  ASSIGN_OR_RETURN(const Stored stored, Read(store, timeline));
  KeepEntry entry = stored.own.value_or(KeepEntry{timeline, kFirstKeepNumber, 0});
  Memory wanted;
  {
    MutexLock lock(mu_);
    peers_entry_ = peers.newest_entry;
    memory_.nanos = Resolve(stored);
    if (stored.own && memory_.nanos == stored.own->nanos) memory_.set_ms = 0;
    if (memory_.nanos == 0) {
      // A node of release 0.5.0 does not report its flag, which may be the longest.
      awaits_flags_ = !peers.has_all_flags;
      if (awaits_flags_) return OkStatus();
      memory_.nanos = std::max(Configured(), peers.longest_flag);
    }
    ApplyFlag(peers);
    wanted = memory_;
  }
  if (std::exchange(entry.nanos, wanted.nanos) != wanted.nanos) {
    if (wanted.set_ms != 0) entry.number = std::max(entry.number + 1, wanted.set_ms);
    RETURN_IF_ERROR(store.Create(KeepName(entry), {}));
  }
  MutexLock lock(mu_);
  entry_number_ = entry.number;
  if (memory_ == wanted) memory_.set_ms = 0;
  return OkStatus();
}

Result<std::uint64_t> StoredKeep::ReadForPruning(objects::ObjectStore& store,
                                                 std::uint64_t timeline) {
  ASSIGN_OR_RETURN(const Stored stored, Read(store, timeline));
  const Peers peers = AskPeers();
  MutexLock lock(mu_);
  const std::uint64_t nanos = Resolve(stored);
  if (nanos == 0 && !peers.has_all_flags) return UINT64_MAX;
  if (!stored.own || nanos != memory_.nanos) read_timeline_ = 0;
  return std::max({nanos != 0 ? nanos : std::max(Configured(), peers.longest_flag), Unstored(),
                   peers.longest_unstored});
}

KeepStatus StoredKeep::status() const {
  MutexLock lock(mu_);
  return {.in_force = memory_.nanos != 0 ? std::max(memory_.nanos, Unstored()) : Configured(),
          .configured = Configured(),
          .is_unstored = memory_.set_ms != 0,
          .awaits_voters = flag_ != 0 && flag_ != memory_.flag && flag_ < memory_.nanos,
          .awaits_flags = awaits_flags_ && memory_.nanos == 0};
}

void StoredKeep::AddClaims(std::vector<std::string>& claims) const {
  MutexLock lock(mu_);
  claims.push_back(Claim(kKeepFlagClaim, Configured()));
  claims.push_back(Claim(kKeepEntryClaim, entry_number_));
  if (Unstored() != 0) claims.push_back(Claim(kKeepUnstoredClaim, Unstored()));
}

}  // namespace beachdb::archive
