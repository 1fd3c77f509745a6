#include "daemon/users/node_users.h"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/clients/acl_parser.h"
#include "daemon/access/exposure.h"
#include "daemon/access/load_access.h"
#include "daemon/checked_file.h"
#include "daemon/users/user_edits.h"
#include "format/file_names.h"
#include "server_base/data_directory.h"
#include "service/auth/user_control.h"

namespace beachdb::server {
namespace {

constexpr CheckedFile kUserFile{"BEACHD-USERS", "beachdb-users 1\n"};
constexpr std::string_view kUserResetFile = "RESET-USERS";

struct UserFileBody {
  cluster::ClusterId read_cluster = 0;
  bool is_restored = false;
  std::optional<std::vector<service::UserDefinition>> remembered;
  service::StoredUsers stored;

  static void Fields(auto& self, auto& visit) {
    visit(self.read_cluster, self.is_restored, self.remembered, self.stored);
  }
};

std::string ListOfUserNames(const std::vector<std::string>& names) {
  constexpr std::ptrdiff_t kShownMax = 10;
  const auto end = names.begin() + std::min(kShownMax, std::ssize(names));
  return fmt::format("{}{}", fmt::join(names.begin(), end, ", "),
                     end == names.end() ? "" : fmt::format(" and {} more", names.end() - end));
}

}  // namespace

NodeUsers::NodeUsers(service::Service& service, std::function<void()> on_change)
    : service_(service), on_change_(std::move(on_change)) {}

cluster::ClusterId NodeUsers::OwnCluster() const {
  return service_.cluster != nullptr ? service_.cluster->status()->cluster : 0;
}

// ---- the file -----------------------------------------------------------------------------------

Status NodeUsers::Open() {
  const service::Shard& root = service_.shard();
  ASSIGN_OR_RETURN(const std::optional<std::string> contents,
                   kUserFile.Read(root.db.fs(), root.directory));
  MutexLock lock(mu_);
  if (!contents) {
    // No backup has the file. If ENGINE is unreadable, opening the database reports that.
    const Result<std::string> engine = EnginePath(root.db.fs(), root.directory);
    ASSIGN_OR_RETURN(const bool has_database,
                     engine.ok() ? root.db.fs().Exists(JoinPath(*engine, "CURRENT")) : false);
    if (has_database && cause_ != UserPlanCause::kReset) cause_ = UserPlanCause::kRestore;
  } else if (Result<UserFileBody> body = kUserFile.Decode<UserFileBody>(*contents); body.ok()) {
    read_cluster_ = body->read_cluster;
    if (body->is_restored && cause_ != UserPlanCause::kReset) cause_ = UserPlanCause::kRestore;
    if (body->remembered) {
      remembered_ = UserDefinitions();
      for (const service::UserDefinition& user : *body->remembered)
        (*remembered_)[user.name] = user;
    }
    SetStored(std::move(body->stored));
  } else {
    service_.logger.Warning(fmt::format("{}: {}; the configured users count as unchanged",
                                        JoinPath(root.directory, kUserFile.name),
                                        body.error().message()));
  }
  Publish(/*is_by_command=*/false);
  return OkStatus();
}

Status NodeUsers::Persist(bool even_without_users) {
  MutexLock file_lock(file_mu_);
  UserFileBody body;
  bool removes_reset = false;
  {
    MutexLock lock(mu_);
    removes_reset = has_finished_reset_;
    const bool needs_file =
        even_without_users || service_.cluster != nullptr || !plan_.users.empty() || removes_reset;
    if (!needs_file || !std::exchange(is_file_outdated_, false)) return OkStatus();
    body = {read_cluster_, cause_ == UserPlanCause::kRestore, {}, {revision_}};
    if (remembered_) {
      body.remembered = std::vector<service::UserDefinition>();
      for (const auto& [name, user] : *remembered_) body.remembered->push_back(user);
    }
    for (const auto& [name, user] : stored_) body.stored.users.push_back(user);
  }
  const auto write = [&]() REQUIRES(file_mu_) -> Status {
    const service::Shard& root = service_.shard();
    if (view_ == nullptr) {
      ASSIGN_OR_RETURN(view_, root.db.fs().Enter(root.directory));
    }
    // Writing the file also makes this removal durable.
    if (removes_reset)
      RETURN_IF_ERROR(RemoveTree(*view_, JoinPath(root.directory, kUserResetFile)));
    std::string encoded = kUserFile.Encode(body);
    if (removes_reset || written_ != encoded)
      RETURN_IF_ERROR(kUserFile.Write(*view_, root.directory, encoded));
    written_ = std::move(encoded);
    return OkStatus();
  };
  Status done = write();
  MutexLock lock(mu_);
  is_file_outdated_ = is_file_outdated_ || !done.ok();
  if (done.ok() && removes_reset) has_finished_reset_ = false;
  // After a restart, a node whose file has any users waits for its lease.
  if (done.ok() || confirmed_ != 0) confirmed_ = body.stored.revision.number;
  return done;
}

// ---- changes ------------------------------------------------------------------------------------

void NodeUsers::Configure(const Access& access) {
  MutexLock lock(mu_);
  SetAccess(access);
  LookForReset();
  has_logged_ = false;
  Publish(/*is_by_command=*/false);
}

void NodeUsers::NoteConfigured(const Access& access, UserDefinitions remembered) {
  MutexLock lock(mu_);
  SetAccess(access);
  remembered_ = std::move(remembered);
  Publish(revision_.is_by_command);
}

void NodeUsers::SetAccess(const Access& access) {
  access_ = std::make_shared<Access>(access);
  configured_ = ConfiguredUsersOf(access);
  const std::optional<bool> rule =
      access.source != nullptr ? CertificateRuleOf(*access.source) : std::nullopt;
  // Without a previous plan, Publish compiles all users again.
  if (std::exchange(certificate_rule_, rule) != rule) plan_.users.clear();
}

void NodeUsers::LookForReset() {
  const service::Shard& root = service_.shard();
  const Result<bool> exists = root.db.fs().Exists(JoinPath(root.directory, kUserResetFile));
  if (!exists.ok() || !*exists || has_finished_reset_ || cause_ == UserPlanCause::kReset) return;
  cause_ = UserPlanCause::kReset;
  service_.logger.Warning(fmt::format(
      "the file {} exists, so the configured users replace all stored ones{}", kUserResetFile,
      NeedsNoPassword(*access_) ? ", and the server needs no login" : ""));
}

void NodeUsers::SetStored(service::StoredUsers stored) {
  revision_ = stored.revision;
  stored_.clear();
  for (service::StoredUser& user : stored.users) {
    const std::string name = user.definition.name;
    stored_[name] = std::move(user);
  }
  changed_at_ = service_.clock.MonotonicNanos();
}

void NodeUsers::CheckForRestore(const service::UserRevision& found) {
  using enum UserPlanCause;
  if (cause_ == kReset) return;
  // Another node of a restored cluster may already have changed the users.
  const bool is_own = found.cluster != 0 && found.cluster == OwnCluster();
  // In a cluster, an earlier revision may only be the copy of a shard that lags.
  const bool has_gone_back = service_.cluster == nullptr && found.number < revision_.number;
  cause_ =
      found.number != 0 && !is_own && (cause_ == kRestore || has_gone_back) ? kRestore : kChange;
  if (cause_ == kChange && found.number != 0 && read_cluster_ != 0 &&
      read_cluster_ != OwnCluster()) {
    service_.logger.Warning(
        "this node has left its earlier cluster, and may have missed changes of the users: check "
        "them with ACL LIST, because revoked passwords may work again");
  }
  if (cause_ != kRestore) return;
  service_.logger.Warning(
      std::string("the database is a restored copy, so check its users with ACL LIST for passwords "
                  "that were revoked since") +
      (configured_.definitions.empty()
           ? ""
           : "; those that the configuration lacks are turned off until ACL SETUSER NAME on"));
}

void NodeUsers::NoteEmptyMember() {
  MutexLock lock(mu_);
  if (cause_ != UserPlanCause::kRestore) return;
  cause_ = UserPlanCause::kChange;
  Publish(/*is_by_command=*/false);
}

void NodeUsers::Adopt(ReadUsers read) {
  MutexLock lock(mu_);
  const std::uint64_t number = read.stored.revision.number;
  // Only a recovery or a restore can take the first shard back to an earlier revision.
  const bool has_gone_back =
      number < revision_.number && read.is_of_first_shard && read.began >= changed_at_;
  const bool differs = number > revision_.number || has_gone_back;
  if (differs && number == read.known && number != 0) return;  // The read lacks the users.
  const bool is_first = !std::exchange(has_read_, true);
  if (is_first) CheckForRestore(read.stored.revision);
  if (has_gone_back && number != 0 && cause_ != UserPlanCause::kRestore) {
    service_.logger.Warning(
        "the cluster has lost its latest changes of the users: check them with ACL LIST, because "
        "revoked passwords may work again");
  }
  if (read.is_of_first_shard) read_cluster_ = OwnCluster();
  if (differs) SetStored(std::move(read.stored));
  lease_until_ = std::max(lease_until_, read.began + kUserLeaseNanos);
  if (differs || is_first) Publish(differs && revision_.is_by_command);
  PublishLease();
}

UserDraft NodeUsers::Draft() const {
  MutexLock lock(mu_);
  return {revision_, stored_, plan_, cause_, access_};
}

void NodeUsers::NoteStored(const UserDraft& draft, service::UserRevision revision) {
  MutexLock lock(mu_);
  remembered_ = draft.plan.remembered;
  if (cause_ == draft.cause) {
    has_finished_reset_ = has_finished_reset_ || cause_ == UserPlanCause::kReset;
    cause_ = UserPlanCause::kChange;
  }
  if (revision.number > revision_.number) {
    revision_ = std::move(revision);
    stored_ = draft.plan.users;
    changed_at_ = service_.clock.MonotonicNanos();
  }
  Publish(revision_.is_by_command);
}

// ---- publishing ---------------------------------------------------------------------------------

void NodeUsers::Publish(bool is_by_command) {
  UserPlan plan = PlanUsers(stored_, revision_, configured_, remembered_, cause_);
  std::map<std::string, service::UserRef> in_force;
  std::vector<service::UserRef> users;
  for (const auto& [name, user] : plan.users) {
    const auto before = plan_.users.find(name);
    const bool is_same = before != plan_.users.end() && before->second == user;
    users.push_back(in_force[name] = is_same ? in_force_.at(name) : Compile(user));
  }
  if (in_force != in_force_ || service_.users.revision().number != revision_.number) {
    service_.users.Replace(users, {revision_.number, revision_.cluster, is_by_command});
    service_.host.ResumePausedClients();  // Idle connections must notice the change too.
  }
  in_force_ = std::move(in_force);
  plan_ = std::move(plan);
  if (has_read_ && plan_.users == stored_) {
    remembered_ = plan_.remembered;
    has_finished_reset_ = has_finished_reset_ || cause_ == UserPlanCause::kReset;
    cause_ = UserPlanCause::kChange;
  }
  is_file_outdated_ = true;
  {
    MutexLock lock(conflicts_mu_);
    conflicts_ = has_read_ ? ListOfUserNames(plan_.conflicts) : "";
  }
  if (has_read_ && !std::exchange(has_logged_, true)) LogDifferences();
  PublishLease();
  on_change_();
}

service::UserRef NodeUsers::Compile(const service::StoredUser& user) const {
  const std::string& name = user.definition.name;
  const auto configured = configured_.definitions.find(name);
  // Release 0.5.0 compares a digest that also covers fields without any effect.
  if (configured != configured_.definitions.end() && configured->second == user.definition) {
    const auto same = std::make_shared<service::User>(
        *std::ranges::find(access_->users, name, &service::User::name));
    same->epoch = user.epoch;
    return same;
  }
  Result<service::User> compiled = service::UserOf(user);
  if (compiled.ok()) {
    const auto other = std::make_shared<service::User>(*std::move(compiled));
    other->accepts_certificate = certificate_rule_.value_or(other->accepts_certificate);
    return other;
  }
  service_.logger.Warning("a stored user is turned off, because this release cannot enforce " +
                          compiled.error().message());
  return std::make_shared<service::User>(service::User{.name = name, .is_enabled = false});
}

void NodeUsers::LogDifferences() {
  if (!plan_.conflicts.empty()) {
    service_.logger.Warning(
        service::DescribeUserConflicts("This server", ListOfUserNames(plan_.conflicts)));
  }
  std::vector<std::string> differing;
  for (const auto& [name, definition] : configured_.definitions) {
    const auto found = plan_.users.find(name);
    if (found == plan_.users.end() || found->second.definition != definition)
      differing.push_back(name);
  }
  for (const auto& [name, definition] : plan_.remembered) {
    if (!configured_.definitions.contains(name) && plan_.users.contains(name))
      differing.push_back(name);
  }
  if (differing.empty() || !plan_.conflicts.empty()) return;
  // A reset to a configuration without a password would open the server.
  const std::string remedy =
      NeedsNoPassword(*access_)
          ? "add the present password to the configuration, for example with password-file"
          : fmt::format("to use only the configuration, create the file {} and send SIGHUP",
                        JoinPath(service_.shard().directory, kUserResetFile));
  service_.logger.Warning(
      fmt::format("the stored users stay in force, although the configuration differs for {}; {}",
                  ListOfUserNames(differing), remedy));
}

void NodeUsers::UpdateLease() {
  MutexLock lock(mu_);
  PublishLease();
}

void NodeUsers::PublishLease() {
  bool is_unlimited = has_read_;
  if (service_.cluster != nullptr) {
    const std::shared_ptr<const cluster::ClusterStatus> status = service_.cluster->status();
    is_unlimited = (has_read_ || (read_cluster_ != 0 && read_cluster_ == status->cluster)) &&
                   (plan_.users.empty() ||
                    (revision_.number == 0 && status->version < cluster::kStoredUsersVersion));
  }
  if (service_.users.SetCurrentUntil(is_unlimited ? service::kForever : lease_until_))
    service_.host.ResumePausedClients();
}

// ---- state --------------------------------------------------------------------------------------

bool NodeUsers::has_unstored_changes() const {
  MutexLock lock(mu_);
  return plan_.users != stored_;
}

bool NodeUsers::awaits_open_nodes() const {
  MutexLock lock(mu_);
  return revision_.awaits_open_nodes;
}

bool NodeUsers::needs_no_lease() const {
  MutexLock lock(mu_);
  return plan_.users.empty();
}

bool NodeUsers::knows_cluster() const {
  MutexLock lock(mu_);
  return read_cluster_ != 0 && read_cluster_ == OwnCluster();
}

bool NodeUsers::has_read() const {
  MutexLock lock(mu_);
  return has_read_;
}

std::uint64_t NodeUsers::revision() const {
  MutexLock lock(mu_);
  return revision_.number;
}

std::string NodeUsers::conflicts() const {
  MutexLock lock(conflicts_mu_);
  return conflicts_;
}

}  // namespace beachdb::server
