#include "raft_store/offline.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/environment.h"
#include "raft_store/clock_file.h"
#include "raft_store/log_end_file.h"
#include "raft_store/missing_files.h"
#include "raft_store/raft_files.h"
#include "raft_store/raft_log.h"
#include "raft_store/replica_directory.h"
#include "raft_store/set_aside.h"
#include "raft_store/vote_file.h"
#include "server_base/clock_records.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kReplayBatchBytes = 4u << 20;

// A shard drops its other members, because their replicas may be ahead of this one. They get a
// removal notice, and the balancer adds new replicas.
Membership MembersAfterRecovery(Membership members, NodeId self, std::span<const NodeId> lost) {
  const auto is_lost = [lost](NodeId node) { return std::ranges::count(lost, node) > 0; };
  std::erase_if(members.members, [&](const Member& member) {
    return members.sharding ? is_lost(member.id) : member.id != self;
  });
  for (Member& member : members.members) member.voter = member.id == self;
  if (!members.sharding) {
    members.revision += kRecoveryGap;
    return members;
  }
  std::erase_if(members.sharding->draining, is_lost);
  std::vector<NodeId>& banned = members.sharding->banned;
  for (const NodeId node : lost) {
    if (std::ranges::count(banned, node) == 0) banned.push_back(node);
  }
  return members;
}

// A member's directory whose lock this process holds.
class StoppedMember {
 public:
  static Result<StoppedMember> Lock(const std::string& directory, const Options& options,
                                    ShardNumber shard = kRootShard) {
    StoppedMember member(directory, options, shard);
    // The first call keeps the lock file out of other directories. The second one is not outdated.
    RETURN_IF_ERROR(member.ReadNode());
    auto lock = LockMemberDirectory(member.fs_, directory);
    if (!lock.ok() && lock.error().code() == Code::kBusy) {
      const std::string& message = lock.error().message();
      return Error(Code::kBusy,
                   message.substr(0, message.rfind(": close it")) + ": stop that process first");
    }
    ASSIGN_OR_RETURN(member.lock_, std::move(lock));
    RETURN_IF_ERROR(member.ReadNode());
    return member;
  }

  // Does not need the file NODE, which a damaged replica may have lost. Only CopyTo may be called.
  static StoppedMember Unlocked(const std::string& directory, const Options& options) {
    return {directory, options, kRootShard};
  }

  MemberReport Report() const {
    MemberReport report;
    report.node = node_;
    report.database = ReportDatabase(report);
    if (!report.database.ok()) return report;
    MemberReport with_log = report;
    report.log = ReportLog(with_log);
    if (report.log.ok()) return with_log;
    if (report.log.error().code() != Code::kCorruption) return report;
    MemberReport salvaged = report;
    if (const Status read = ReportSalvagedLog(salvaged); !read.ok()) report.log = read;
    return salvaged.log_salvaged ? salvaged : report;
  }

  Result<NodeIdentity> Recover() {
    RETURN_IF_ERROR(CheckIsWhole());
    ASSIGN_OR_RETURN(const MemberReport report, ReportOfSurvivor());
    RETURN_IF_ERROR(Begin(Unfinished::kRecover));
    ASSIGN_OR_RETURN(Db db, ApplyAndRemoveLog(report));
    ASSIGN_OR_RETURN(const AppliedState old, ReadAppliedState(db));
    const std::uint32_t version = old.members.version;
    const NodeIdentity identity{
        .node = node_.identity.node, .cluster = RandomId(environment_), .version = version};
    const Member* self = old.members.Find(identity.node);
    const Membership members{{{identity.node, true, self ? self->addresses : Addresses()}},
                             version};
    const LogPosition start{db.AppliedIndex() + 1, 1};
    RETURN_IF_ERROR(
        WriteAppliedState(db, {identity.cluster, start, std::min(old.time_ms, NowMs()), members}));
    RETURN_IF_ERROR(db.Flush());
    // A time that was ahead of the system clock has just been set back to it.
    ASSIGN_OR_RETURN(const std::int64_t lead_ms, ReadClockLead(db));
    RETURN_IF_ERROR(RecreateClockFile(std::min<std::int64_t>(lead_ms, 0)));
    RETURN_IF_ERROR(db.Close());
    RETURN_IF_ERROR(CreateMarker(fs_, directory_, kLogPendingName));
    RETURN_IF_ERROR(WriteNodeIdentity(fs_, directory_, identity));
    return identity;
  }

  Result<AppliedState> RecoverInShardedCluster(std::span<const NodeId> lost) {
    ASSIGN_OR_RETURN(const MemberReport report, ReportOfSurvivor());
    const NodeId self = node_.identity.node;
    if (report.members.Find(self) == nullptr)
      return Refusal("this node has been removed: recover from another survivor");
    if (shard_ == kRootShard) RETURN_IF_ERROR(CheckLostNodes(report, lost));
    RETURN_IF_ERROR(Begin(Unfinished::kRecover));
    ASSIGN_OR_RETURN(Db db, ApplyAndRemoveLog(report));
    ASSIGN_OR_RETURN(AppliedState state, ReadAppliedState(db));
    state.position = {state.position.index + kRecoveryGap, state.position.term + kRecoveryGap};
    state.members = MembersAfterRecovery(state.members, self, lost);
    RETURN_IF_ERROR(WriteAppliedState(db, state));
    RETURN_IF_ERROR(db.Flush());
    ASSIGN_OR_RETURN(const std::int64_t lead_ms, ReadClockLead(db));
    RETURN_IF_ERROR(RecreateClockFile(lead_ms));
    RETURN_IF_ERROR(db.Close());
    RETURN_IF_ERROR(CreateRaftFiles(environment_, directory_, group(), state.position));
    // The data is now the reference for all other replicas.
    node_.identity.diverged = false;
    RETURN_IF_ERROR(WriteNodeIdentity(fs_, directory_, node_.identity));
    return state;
  }

  Status CopyTo(const std::string& copy) const {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
    return LinkAll(directory_, names, copy);
  }

  Status Leave(const LeadRemover& remove_lead) {
    RETURN_IF_ERROR(CheckIsWhole());
    ASSIGN_OR_RETURN(const MemberReport report, SoundReport(Unfinished::kLeave));
    if (node_.unfinished == Unfinished::kNone &&
        !(IsOnlyMember(report.members) && IsOnlyMember(report.committed_members))) {
      return Refusal(
          "this node is not the only member of its cluster: remove the other members first (beach "
          "cluster remove), or run beach cluster recover if they are lost");
    }
    if (node_.unfinished == Unfinished::kNone) RETURN_IF_ERROR(PrepareToLeave(report));
    RETURN_IF_ERROR(Begin(Unfinished::kLeave));
    ASSIGN_OR_RETURN(Db db, ApplyAndRemoveLog(report));
    ASSIGN_OR_RETURN(const std::int64_t lead_ms, ReadClockLead(db));
    RETURN_IF_ERROR(lead_ms == 0 ? CloseWithoutState(db)
                                 : ReplaceWithConvertedCopy(db, lead_ms, remove_lead));
    RETURN_IF_ERROR(MoveDatabaseToTop());
    return RemoveMemberFiles();
  }

  Status Withdraw() const {
    if (node_.identity.cluster != 0) return Refusal("this node already belongs to a cluster");
    RETURN_IF_ERROR(CheckLogIsUnused(fs_, directory_));
    RETURN_IF_ERROR(RemoveTree(fs_, RaftDirectory(directory_)));
    return RemoveMemberFiles();
  }

  // `confirmed_id` is the ID that RejoinAs has been given, or 0.
  Result<Rejoined> Rejoin(NodeId confirmed_id) {
    RETURN_IF_ERROR(CheckNoOtherIsUnfinished(Unfinished::kRejoin));
    NodeIdentity& old = node_.identity;
    if (node_.unfinished == Unfinished::kNone) {
      const MemberReport report = Report();
      const bool voter = report.members.IsVoter(old.node);
      const bool has_log = report.HasSoundLog();
      const bool is_alone =
          has_log ? voter && report.members.voters() == 1 : IsOnlyMember(report.members);
      if (is_alone && confirmed_id == 0) {
        return Refusal(
            has_log
                ? "this node is the only voter, so there is no cluster that it could join: run "
                  "beach cluster recover, or restore a backup"
                : "the Raft log is lost, and the database names this node as the only voter: "
                  "if other nodes have joined since then, start this node with an empty directory. "
                  "Otherwise run beach cluster recover, or restore a backup");
      }
      RETURN_IF_ERROR(CheckCanSetAside());
      // If an earlier rejoin has not led to a vote yet, the ID before it is still to be replaced.
      if (old.replaces == 0 || voter) old.replaces = old.node;
      RETURN_IF_ERROR(Begin(Unfinished::kRejoin));
    }
    const std::string aside = PathOf(OldCopyName(old.node));
    ASSIGN_OR_RETURN(std::vector<std::string> names, fs_.List(directory_));
    std::erase_if(names, [this](const std::string& name) {
      return !IsEngineFile(name) && !IsEngineFolderName(name) && name != kEngineName &&
             name != kShardsName && name != kShardsFolder && name != kRestoredFolder &&
             directory_ + "/" + name != RaftDirectory(directory_) &&
             directory_ + "/" + name != LogEndPath(RaftDirectory(directory_));
    });
    RETURN_IF_ERROR(LinkAll(directory_, names, aside));
    RETURN_IF_ERROR(FinishStep());
    for (const std::string& name : names) RETURN_IF_ERROR(RemoveTree(fs_, PathOf(name)));
    RETURN_IF_ERROR(FinishStep());
    const NodeIdentity identity{confirmed_id != 0 ? confirmed_id : RandomId(environment_),
                                old.cluster, old.replaces};
    RETURN_IF_ERROR(CreateMarker(fs_, directory_, kLogPendingName));
    RETURN_IF_ERROR(WriteNodeIdentity(fs_, directory_, identity));
    return Rejoined{identity, aside};
  }

 private:
  StoppedMember(std::string directory, Options options, ShardNumber shard)
      : environment_(*options.environment),
        fs_(environment_.file_system()),
        directory_(std::move(directory)),
        options_(std::move(options)),
        shard_(shard) {
    options_.log_owner = LogOwner::kCaller;
    options_.create_if_missing = false;
  }

  std::string PathOf(std::string_view name) const { return JoinPath(directory_, name); }
  GroupId group() const { return {node_.identity.cluster, shard_}; }
  std::uint64_t NowMs() const { return environment_.clock().WallMicros() / 1000; }
  Error Refusal(std::string_view why) const {
    return {Code::kInvalidArgument, fmt::format("{}: {}", directory_, why)};
  }
  bool IsOnlyMember(const Membership& members) const {
    return members.members.size() == 1 && members.IsVoter(node_.identity.node);
  }

  Status ReadNode() {
    ASSIGN_OR_RETURN(const std::optional<NodeFile> node, ReadNodeFile(fs_, directory_));
    if (!node) return Refusal("this is not the directory of a cluster member (it has no NODE)");
    node_ = *node;
    return OkStatus();
  }

  Status CheckNoOtherIsUnfinished(Unfinished operation) const {
    if (node_.unfinished == Unfinished::kNone || node_.unfinished == operation) return OkStatus();
    return UnfinishedError(directory_, node_.unfinished);
  }

  Status Begin(Unfinished operation) {
    return WriteNodeFile(fs_, directory_, {node_.identity, operation});
  }

  Status FinishStep() const {
    // FAILPOINT: offline_step_sync
    return SyncStep("offline_step_sync", [&] { return fs_.SyncDirectory(directory_); });
  }

  // Refuses a folder that is a volume of its own. A rejoin could neither link its files nor remove
  // it, and the node does not start while NODE names an unfinished rejoin.
  Status CheckCanSetAside() const {
    for (const std::string& folder : {RaftDirectory(directory_), PathOf(kShardsFolder)}) {
      ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(folder));
      if (kind != NameKind::kDirectory) continue;
      const std::string probe = JoinPath(folder, "link.tmp");
      const Status linked = fs_.Link(PathOf(kNodeName), probe);
      RETURN_IF_ERROR(RemoveTree(fs_, probe));
      // Any other error may be temporary, so a repeated rejoin can finish.
      if (linked.ok() || linked.error().code() != Code::kNotSupported) continue;
      return Refusal(
          fmt::format("a rejoin cannot set {} aside ({}): put the whole data directory on one file "
                      "system with hard links, or start with an empty directory",
                      folder, linked.error().message()));
    }
    return OkStatus();
  }

  // Applies the log before NODE names the command, because a repeated command needs no log.
  Status PrepareToLeave(const MemberReport& report) const {
    if (report.log_lost) {
      return Refusal(fmt::format(
          "the Raft log or the vote is missing, so the database may lack acknowledged writes: put "
          "{} back, or give up the writes after index {} with beach cluster recover, and then "
          "repeat this command",
          RaftDirectory(directory_), report.applied.position.index));
    }
    ASSIGN_OR_RETURN(Db db, Db::Open(directory_, options_));
    RETURN_IF_ERROR(ApplyLog(db, report));
    return db.Close();
  }

  static Status CloseWithoutState(Db& db) {
    RETURN_IF_ERROR(db.DeleteRange(kStatePrefix, kStateEnd));
    RETURN_IF_ERROR(db.Flush());
    return db.Close();
  }

  // Works like CloseWithoutState, and converts the expiry times to the system clock. That is not
  // atomic, so it happens in a checkpoint, which then takes the place of the database.
  Status ReplaceWithConvertedCopy(Db& db, std::int64_t lead_ms,
                                  const LeadRemover& remove_lead) const {
    if (!remove_lead) return Refusal("the expiry times need a conversion: use beach cluster leave");
    const std::string work = PathOf(kFetchFolder);
    RETURN_IF_ERROR(RemoveTree(fs_, work));
    RETURN_IF_ERROR(db.Checkpoint(work));
    RETURN_IF_ERROR(db.Close());
    ASSIGN_OR_RETURN(Db copy, Db::Open(work, options_));
    RETURN_IF_ERROR(copy.SetClockMs([] { return std::uint64_t{0}; }));
    RETURN_IF_ERROR(remove_lead(copy, lead_ms));
    RETURN_IF_ERROR(CloseWithoutState(copy));

    ASSIGN_OR_RETURN(const std::string original, EnginePath(fs_, directory_));
    const std::string folder = EngineFolderName(environment_.Seed());
    RETURN_IF_ERROR(fs_.Rename(work, PathOf(folder)));
    RETURN_IF_ERROR(FinishStep());
    RETURN_IF_ERROR(ReplaceFileDurably(fs_, directory_, kEngineName, EncodeEngineFile(folder)));
    return original == directory_ ? RemoveEngineFiles(fs_, original) : RemoveTree(fs_, original);
  }

  // The file CLOCK has gone with the log. Without it, the node would take the lead of the cluster's
  // time for downtime, and would let keys expire early.
  Status RecreateClockFile(std::int64_t lead_ms) const {
    if (lead_ms == 0) return OkStatus();
    RETURN_IF_ERROR(CreateRaftDirectory(fs_, RaftDirectory(directory_)));
    return WriteClockFile(fs_, directory_, -lead_ms);
  }

  Status RemoveMemberFiles() const {
    RETURN_IF_ERROR(RemoveTree(fs_, PathOf(kLogPendingName)));
    RETURN_IF_ERROR(RemoveTree(fs_, PathOf(kLockName)));
    RETURN_IF_ERROR(FinishStep());
    RETURN_IF_ERROR(fs_.RemoveFile(PathOf(kNodeName)));
    RETURN_IF_ERROR(fs_.RemoveFile(PathOf(kMemberLockName)));
    return FinishStep();
  }

  // Returns nullptr if there is no log. It creates no file, because the missing one may return.
  Result<std::unique_ptr<RaftLog>> OpenLog(std::uint64_t applied_index) const {
    const std::string path = RaftDirectory(directory_);
    ASSIGN_OR_RETURN(const bool exists, fs_.Exists(path));
    if (!exists) return std::unique_ptr<RaftLog>();
    ASSIGN_OR_RETURN(const bool has_vote, fs_.Exists(VoteFilePath(path)));
    ASSIGN_OR_RETURN(const std::vector<std::uint64_t> files, ListRaftFiles(fs_, path));
    if (!has_vote && files.empty()) return std::unique_ptr<RaftLog>();
    return RaftLog::Open(environment_, path, group(), {.applied_index = applied_index});
  }

  Result<std::unique_ptr<RaftLog>> SalvageLog(std::uint64_t applied_index) const {
    return RaftLog::Salvage(environment_, RaftDirectory(directory_), group(), applied_index);
  }

  // Returns the term of the stored vote, or nullopt if there is no vote file.
  Result<std::optional<std::uint64_t>> ReadStoredTerm() const {
    ASSIGN_OR_RETURN(const bool exists, fs_.Exists(VoteFilePath(RaftDirectory(directory_))));
    if (!exists) return std::optional<std::uint64_t>();
    ASSIGN_OR_RETURN(const auto vote, VoteFile::Open(fs_, RaftDirectory(directory_), group()));
    return std::optional(vote->vote().term);
  }

  Status ReportDatabase(MemberReport& report) const {
    ASSIGN_OR_RETURN(const Db db, Db::OpenReadOnly(directory_, options_));
    ASSIGN_OR_RETURN(report.applied, ReadAppliedState(db));
    if (report.applied.cluster != 0 && report.applied.shard_number() != shard_) {
      return Refusal(fmt::format(
          "this is a replica of shard {0}: name the node's data directory, and add --shard {0}",
          report.applied.shard_number()));
    }
    report.last = report.applied.position;
    report.term = report.last.term;
    report.commit_index = report.last.index;
    report.committed_members = report.members = report.applied.members;
    return OkStatus();
  }

  Status ReportLog(MemberReport& report) const {
    const LogPosition applied = report.applied.position;
    ASSIGN_OR_RETURN(const std::unique_ptr<RaftLog> log, OpenLog(applied.index));
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> term, ReadStoredTerm());
    ASSIGN_OR_RETURN(const bool is_new,
                     IsBeforeFirstVote(fs_, directory_, node_.identity, report.applied));
    report.term = std::max(report.term, term.value_or(0));
    report.log_lost = !is_new && term.value_or(0) < applied.term;
    if (log == nullptr) return OkStatus();
    if (log->base().index > applied.index) {
      return Error(Code::kCorruption,
                   fmt::format("the database ends at entry {}, but the Raft log starts only after "
                               "entry {}: put back ENGINE or the log's first files if they are "
                               "missing",
                               applied.index, log->base().index));
    }
    report.log_ignored = log->TermAt(applied.index) != applied.term;
    return report.log_ignored ? OkStatus() : ReportEntries(*log, report);
  }

  Status ReportSalvagedLog(MemberReport& report) const {
    const LogPosition applied = report.applied.position;
    ASSIGN_OR_RETURN(const std::unique_ptr<RaftLog> log, SalvageLog(applied.index));
    if (log == nullptr || log->TermAt(applied.index) != applied.term) return OkStatus();
    RETURN_IF_ERROR(ReportEntries(*log, report));
    report.term = report.last.term;
    report.log_salvaged = true;
    return OkStatus();
  }

  static Status ReportEntries(RaftLog& log, MemberReport& report) {
    const LogPosition applied = report.applied.position;
    report.commit_index = std::clamp(log.commit(), applied.index, log.last_index());
    for (const EntryOutline& outline : log.Outline()) {
      if (outline.index <= applied.index) continue;
      report.last = {outline.index, outline.term};
      if (outline.kind != EntryKind::kMembers) continue;
      ASSIGN_OR_RETURN(const LogEntry entry, log.Read(outline.index));
      ASSIGN_OR_RETURN(report.members, DecodeMembers(*entry.payload));
      if (outline.index <= report.commit_index) report.committed_members = report.members;
    }
    return OkStatus();
  }

  // Returns the report, or an error unless `operation` can read both the database and the log.
  // Only a recovery accepts a log that is readable in part.
  Result<MemberReport> SoundReport(Unfinished operation) const {
    RETURN_IF_ERROR(CheckNoOtherIsUnfinished(operation));
    MemberReport report = Report();
    RETURN_IF_ERROR(report.database);
    if (report.log.ok() || (report.log_salvaged && operation == Unfinished::kRecover))
      return report;
    if (report.log.error().code() != Code::kCorruption || report.log_salvaged)
      return report.log.error();
    return Error(Code::kCorruption,
                 fmt::format("{}. No entry after index {} is usable, however. To give up any "
                             "later writes, move {} away, and repeat this command",
                             report.log.error().message(), report.applied.position.index,
                             RaftDirectory(directory_)));
  }

  Result<MemberReport> ReportOfSurvivor() const {
    ASSIGN_OR_RETURN(MemberReport report, SoundReport(Unfinished::kRecover));
    if (report.applied.cluster != 0) return report;
    return Refusal(
        "this node has not received the cluster's data yet: recover from another survivor");
  }

  Status CheckIsWhole() const {
    if (!node_.identity.sharded) return OkStatus();
    return Refusal(
        "this directory holds only a part of a sharded cluster's data, and cannot become a "
        "cluster or a database of its own: restore a backup, or use beach export");
  }

  Status ApplyLog(Db& db, const MemberReport& report) const {
    ASSIGN_OR_RETURN(AppliedState state, ReadAppliedState(db));
    // No compaction may remove a key that has not expired by the time that the node will continue
    // at.
    RETURN_IF_ERROR(db.SetClockMs([time = std::min(state.time_ms, NowMs())] { return time; }));
    ASSIGN_OR_RETURN(const std::unique_ptr<RaftLog> log, report.log_salvaged
                                                             ? SalvageLog(state.position.index)
                                                             : OpenLog(state.position.index));
    if (log == nullptr || log->TermAt(state.position.index) != state.position.term)
      return OkStatus();
    std::vector<LogEntry> entries;
    std::size_t bytes = 0;
    for (std::uint64_t index = state.position.index + 1; index <= log->last_index(); ++index) {
      ASSIGN_OR_RETURN(LogEntry entry, log->Read(index));
      bytes += sizeof entry + entry.payload->size();
      entries.push_back(std::move(entry));
      if (bytes < kReplayBatchBytes && index < log->last_index()) continue;
      RETURN_IF_ERROR(ApplyEntries(db, entries, state));
      entries.clear();
      bytes = 0;
    }
    return db.Flush();
  }

  Result<Db> ApplyAndRemoveLog(const MemberReport& report) const {
    ASSIGN_OR_RETURN(Db db, Db::Open(directory_, options_));
    RETURN_IF_ERROR(ApplyLog(db, report));
    // The log is renamed first, because a partly removed log would look damaged.
    const std::string log = RaftDirectory(directory_);
    ASSIGN_OR_RETURN(const bool exists, fs_.Exists(log));
    if (exists) {
      RETURN_IF_ERROR(RemoveTree(fs_, log + ".applied"));
      RETURN_IF_ERROR(fs_.Rename(
          log, report.log_salvaged ? PathOf(OldLogName(environment_.Seed())) : log + ".applied"));
      RETURN_IF_ERROR(FinishStep());
    }
    RETURN_IF_ERROR(RemoveLogEnd(fs_, log));
    RETURN_IF_ERROR(RemoveTree(fs_, log + ".applied"));
    return db;
  }

  // Links the files and subdirectories `names` of `from` into `to`, unless they are there already.
  Status LinkAll(const std::string& from, const std::vector<std::string>& names,
                 const std::string& to) const {
    RETURN_IF_ERROR(fs_.CreateDirectory(to));
    for (const std::string& name : names) {
      const std::string source = JoinPath(from, name);
      const std::string target = JoinPath(to, name);
      ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(source));
      ASSIGN_OR_RETURN(const bool linked, fs_.Exists(target));
      if (kind == NameKind::kDirectory) {
        ASSIGN_OR_RETURN(const std::vector<std::string> inside, fs_.List(source));
        RETURN_IF_ERROR(LinkAll(source, inside, target));
      } else if (!linked) {
        RETURN_IF_ERROR(kind == NameKind::kFile ? fs_.Link(source, target)
                                                : fs_.Rename(source, target));
      }
    }
    // FAILPOINT: offline_link_sync
    return SyncStep("offline_link_sync", [&] { return fs_.SyncDirectory(to); });
  }

  // Renames the databases other than the one at `current`, unless they cannot have a key.
  Status SetOtherDatabasesAside(const std::string& current) const {
    ASSIGN_OR_RETURN(std::vector<std::string> names, fs_.List(directory_));
    for (const std::string& name : names) {
      if (!IsEngineFolderName(name) || current.ends_with("/" + name)) continue;
      ASSIGN_OR_RETURN(const std::vector<std::string> files, fs_.List(PathOf(name)));
      RETURN_IF_ERROR(HasTableOrWal(files)
                          ? fs_.Rename(PathOf(name), PathOf(OldEngineName(environment_.Seed())))
                          : RemoveTree(fs_, PathOf(name)));
    }
    if (current == directory_) return OkStatus();
    std::erase_if(names, [](const std::string& name) { return !IsEngineFile(name); });
    if (HasTableOrWal(names)) {
      RETURN_IF_ERROR(LinkAll(directory_, names, PathOf(OldEngineName(environment_.Seed()))));
      RETURN_IF_ERROR(FinishStep());
    }
    return RemoveEngineFiles(fs_, directory_);
  }

  // Puts the database into the data directory itself, where every build looks for it, and removes
  // the subdirectories of snapshots.
  Status MoveDatabaseToTop() const {
    ASSIGN_OR_RETURN(const std::string path, EnginePath(fs_, directory_));
    RETURN_IF_ERROR(SetOtherDatabasesAside(path));
    if (path != directory_) {
      ASSIGN_OR_RETURN(std::vector<std::string> files, fs_.List(path));
      std::erase_if(files, [](const std::string& name) { return !IsEngineFile(name); });
      RETURN_IF_ERROR(LinkAll(path, files, directory_));
      RETURN_IF_ERROR(fs_.RemoveFile(PathOf(kEngineName)));
      RETURN_IF_ERROR(FinishStep());
    }
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(directory_));
    for (const std::string& name : names) {
      // The only database folder that is left is the one that has just been linked.
      if (IsEngineFolderName(name) || IsRemovingName(name) || name == kFetchFolder ||
          name.starts_with(kSendFolderPrefix))
        RETURN_IF_ERROR(RemoveTree(fs_, PathOf(name)));
    }
    return OkStatus();
  }

  Environment& environment_;
  FileSystem& fs_;
  std::string directory_;
  Options options_;
  ShardNumber shard_;
  std::unique_ptr<FileLock> lock_;
  NodeFile node_;
};

}  // namespace

Result<MemberReport> Inspect(const std::string& directory, const Options& options,
                             ShardNumber shard) {
  ASSIGN_OR_RETURN(const StoppedMember member, StoppedMember::Lock(directory, options, shard));
  return member.Report();
}

Result<NodeIdentity> Recover(const std::string& directory, const Options& options) {
  ASSIGN_OR_RETURN(StoppedMember member, StoppedMember::Lock(directory, options));
  return member.Recover();
}

Status CheckLostNodes(const MemberReport& root, std::span<const NodeId> lost) {
  const auto refusal = [](const char* why) { return Error(Code::kInvalidArgument, why); };
  const auto is_lost = [lost](NodeId node) { return std::ranges::count(lost, node) > 0; };
  const auto can_vote = [&](const Member& one) {
    return one.voter && !is_lost(one.id) &&
           (one.id != root.node.identity.node || root.HasSoundLog());
  };
  const auto keeps_quorum = [&](const Membership& members) {
    return std::cmp_greater_equal(std::ranges::count_if(members.members, can_vote),
                                  members.majority());
  };
  if (!root.members.sharding)
    return refusal("this node does not know that its cluster is sharded: recover another survivor");
  if (is_lost(root.node.identity.node))
    return refusal("the lost nodes include the node to recover: name only the others");
  if (root.node.unfinished != Unfinished::kNone || !keeps_quorum(root.members) ||
      !keeps_quorum(root.committed_members))
    return OkStatus();
  return refusal(
      "the other voters have a quorum, so the root needs no recovery: start them, and remove each "
      "lost node with beach cluster remove MEMBER --force");
}

Result<AppliedState> RecoverRoot(const std::string& directory, const Options& options,
                                 std::span<const NodeId> lost) {
  ASSIGN_OR_RETURN(StoppedMember member, StoppedMember::Lock(directory, options));
  return member.RecoverInShardedCluster(lost);
}

Result<AppliedState> RecoverReplica(const std::string& directory, const Options& options,
                                    ShardNumber shard) {
  ASSIGN_OR_RETURN(StoppedMember member, StoppedMember::Lock(directory, options, shard));
  return member.RecoverInShardedCluster({});
}

Status CopyReplica(const std::string& directory, const Options& options, const std::string& copy) {
  return StoppedMember::Unlocked(directory, options).CopyTo(copy);
}

Status Leave(const std::string& directory, const Options& options, const LeadRemover& remove_lead) {
  ASSIGN_OR_RETURN(StoppedMember member, StoppedMember::Lock(directory, options));
  return member.Leave(remove_lead);
}

Result<Rejoined> Rejoin(const std::string& directory, const Options& options) {
  return RejoinAs(directory, options, 0);
}

Result<Rejoined> RejoinAs(const std::string& directory, const Options& options, NodeId node) {
  ASSIGN_OR_RETURN(StoppedMember member, StoppedMember::Lock(directory, options));
  return member.Rejoin(node);
}

Status Withdraw(const std::string& directory, const Options& options) {
  ASSIGN_OR_RETURN(StoppedMember member, StoppedMember::Lock(directory, options));
  return member.Withdraw();
}

}  // namespace beachdb::cluster
