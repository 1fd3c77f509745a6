#include "daemon/users/user_keeper.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "daemon/access/exposure.h"
#include "daemon/shard_call.h"
#include "daemon/users/user_edits.h"
#include "server_base/codec.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::kMillisecond;
using service::UserRequest;

// A revision follows the time, so that no number is used twice after a recovery has lost changes.
service::UserRevision NextUserRevision(const service::Service& service,
                                       service::UserRevision revision, bool is_by_command) {
  revision.number = std::max(revision.number + 1, service.clock.WallMicros());
  revision.cluster = service.cluster != nullptr ? service.cluster->status()->cluster : 0;
  revision.is_by_command = is_by_command;
  return revision;
}

void LogUserUpdate(const Logger& logger, const service::UserUpdate& update,
                   const UserRequest* request) {
  if (update.expected == 0 && request == nullptr) return;
  const std::string cause =
      request != nullptr ? "a command of the user " + request->author : "the configuration";
  for (const service::StoredUser& user : update.written)
    logger.Info(fmt::format("the user {} was set by {}", user.definition.name, cause));
  for (const std::string& name : update.deleted)
    logger.Info(fmt::format("the user {} was deleted by {}", name, cause));
}

// Also gives the users without an epoch a new one.
service::UserUpdate UserUpdateOf(UserDraft& draft, const service::UserRevision& revision) {
  service::UserUpdate update{draft.follows.number, revision};
  for (auto& [name, user] : draft.plan.users) {
    const auto before = draft.stored.find(name);
    if (before != draft.stored.end() && before->second == user) continue;
    if (user.epoch == 0) user.epoch = revision.number;
    update.written.push_back(user);
  }
  for (const auto& [name, user] : draft.stored) {
    if (!draft.plan.users.contains(name)) update.deleted.push_back(name);
  }
  return update;
}

}  // namespace

// ---- starting and stopping ----------------------------------------------------------------------

UserKeeper::UserKeeper(service::Service& service, net::Network& network,
                       std::function<void(const Error&)> on_fatal)
    : service_(service), network_(network), on_fatal_(std::move(on_fatal)) {}

UserKeeper::Unconfirmed::Unconfirmed(service::Service& service, std::weak_ptr<UserRequest> waiting,
                                     const Stored& stored)
    : request(std::move(waiting)),
      deleted(stored.deleted),
      confirmation(service, stored.revision, stored.awaits_open_nodes) {}

void UserKeeper::Configure(const Access& access) {
  if (!NeedsNoPassword(access)) is_login_configured_ = true;
  users_.Configure(access);
}

Status UserKeeper::Open() {
  ASSIGN_OR_RETURN(timer_, network_.NewPoller());
  if (service_.cluster != nullptr) {
    ASSIGN_OR_RETURN(std::unique_ptr<net::Poller> timer, network_.NewPoller());
    lease_.emplace(service_, users_, std::move(timer));
  }
  RETURN_IF_ERROR(users_.Open());
  return CheckPeerPort();
}

Status UserKeeper::CheckPeerPort() const {
  if (service_.cluster == nullptr) return OkStatus();
  const UserDraft draft = users_.Draft();
  // Without stored users, LoadAccess has made this check.
  return draft.follows.number == 0 || IsOpenToAll(draft.plan.users) ||
                 draft.access->source == nullptr
             ? OkStatus()
             : CheckPeersAreAuthenticated(draft.access->peers);
}

Status UserKeeper::PrepareStandalone() {
  RETURN_IF_ERROR(ReadLatest());
  WarnOf(users_.Persist());
  return OkStatus();
}

// A node that gets its data from its cluster must not look like a restored copy after a crash, or
// it would turn off the users of the whole cluster. Its file therefore precedes those data.
void UserKeeper::PrepareMember() {
  if (service_.shard().db.Current()->AppliedIndex() == 0) users_.NoteEmptyMember();
  if (const Status persisted = users_.Persist(); !persisted.ok())
    service_.logger.Warning("storing the users has failed: " + persisted.error().message());
}

Status UserKeeper::Start() {
  if (lease_) RETURN_IF_ERROR(lease_->Start(network_));
  const auto run = [this] {
    while (!stopping_) timer_->AwaitWake(Step());
  };
  ASSIGN_OR_RETURN(thread_, network_.Start("beachd-users", run));
  return OkStatus();
}

void UserKeeper::Stop() {
  stopping_ = true;
  Wake();
  thread_.reset();
  if (lease_) lease_->Stop();
  for (const Unconfirmed& change : std::exchange(unconfirmed_, {})) {
    if (const auto request = change.request.lock())
      request->Finish(service::UnknownOutcome("the server is stopping"));
  }
  while (const auto request = TakeRequest())
    request->Finish(service::TryAgain("the server is stopping"));
}

void UserKeeper::Wake() {
  if (timer_ != nullptr) timer_->Wake();
  if (lease_) lease_->Wake();
}

void UserKeeper::Submit(std::weak_ptr<UserRequest> request) {
  MutexLock lock(mu_);
  if (stopping_) return request.lock()->Finish(service::TryAgain("the server is stopping"));
  requests_.push_back(std::move(request));
  timer_->Wake();
}

void UserKeeper::OnReport(const cluster::NodeReport& report) {
  if (service::UserRevisionIn(report) > users_.confirmed_revision()) lease_->NoteNewerUsers();
}

// ---- the thread ---------------------------------------------------------------------------------

std::shared_ptr<UserRequest> UserKeeper::TakeRequest() {
  MutexLock lock(mu_);
  std::shared_ptr<UserRequest> request;
  for (; request == nullptr && !requests_.empty(); requests_.pop_front())
    request = requests_.front().lock();
  return request;
}

std::uint64_t UserKeeper::Step() {
  // The users of a restored copy are unknown at the start, because no backup has the node's file.
  if (users_.has_read() && !std::exchange(has_checked_peer_port_, true)) {
    if (const Status guarded = CheckPeerPort(); !guarded.ok() && on_fatal_)
      on_fatal_(guarded.error());
  }
  const std::shared_ptr<UserRequest> request = TakeRequest();
  if (request != nullptr) {
    Run(request);
  } else if (users_.has_read() && MayStore() &&
             (users_.has_unstored_changes() || HaveOpenNodesGone())) {
    const Result<Stored> stored = Change(nullptr);
    if (!stored.ok() && stored.error().code() != Code::kBusy) WarnOf(stored.error());
  }
  const Status persisted = users_.has_read() ? users_.Persist() : OkStatus();
  WarnOf(persisted);
  unconfirmed_.remove_if([](Unconfirmed& change) {
    const std::shared_ptr<UserRequest> waiting = change.request.lock();
    if (waiting == nullptr) return true;
    const std::optional<Status> confirmed = change.confirmation.Poll();
    if (confirmed) waiting->Finish(confirmed->ok() ? Result(change.deleted) : confirmed->error());
    return confirmed.has_value();
  });
  if (request != nullptr) return 0;
  if (!unconfirmed_.empty()) return 10 * kMillisecond;
  const bool has_work =
      !persisted.ok() || users_.has_unstored_changes() || users_.awaits_open_nodes();
  return has_work ? 100 * kMillisecond : 60 * service::kSecond;
}

void UserKeeper::Run(const std::shared_ptr<UserRequest>& request) {
  if (request->what == UserRequest::What::kSave) {
    const Status saved = Save();
    return request->Finish(saved.ok() ? Result(std::int64_t{0}) : saved.error());
  }
  const Result<Stored> stored = Change(request.get());
  if (!stored.ok()) return request->Finish(stored.error());
  if (service_.cluster == nullptr || stored->revision == 0) return request->Finish(stored->deleted);
  unconfirmed_.emplace_back(service_, request, *stored);
}

void UserKeeper::WarnOf(const Status& failure) {
  constexpr std::uint64_t kWarningInterval = 600 * service::kSecond;
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (failure.ok() || now < next_warning_at_) return;
  next_warning_at_ = now + kWarningInterval;
  service_.logger.Warning("storing the users has failed, and is retried: " +
                          failure.error().message());
}

// ---- changes ------------------------------------------------------------------------------------

bool UserKeeper::MayStore() const {
  return service_.cluster == nullptr ||
         service_.cluster->status()->version >= cluster::kStoredUsersVersion;
}

bool UserKeeper::HaveOpenNodesGone() const {
  return users_.awaits_open_nodes() &&
         (service_.cluster == nullptr || DoAllMembersHaveUsers(*service_.cluster->status()));
}

Status UserKeeper::ReadLatest() {
  UserRead read(service_, 0, users_.revision());
  while (!stopping_) {
    if (std::optional<Result<ReadUsers>> result = read.Poll()) {
      RETURN_IF_ERROR(*result);
      users_.Adopt(**std::move(result));
      return OkStatus();
    }
    service_.clock.SleepNanos(kMillisecond);
  }
  return service::TryAgain("the server is stopping");
}

Result<UserKeeper::Stored> UserKeeper::Change(const UserRequest* request) {
  // Another node may change the users at the same time, and a shard may elect a leader or split.
  const std::uint64_t deadline = service_.clock.MonotonicNanos() + kUserLeaseNanos;
  for (;; service_.clock.SleepNanos(10 * kMillisecond)) {
    Result<std::optional<Stored>> stored = TryChange(request);
    if (stored.ok() && *stored) return **stored;
    const bool may_retry = !stopping_ && service_.clock.MonotonicNanos() < deadline;
    if (!stored.ok() && (!may_retry || stored.error().code() != Code::kBusy)) return stored.error();
    if (!may_retry) return service::TryAgain("other nodes keep changing the users");
  }
}

Result<std::optional<UserKeeper::Stored>> UserKeeper::TryChange(const UserRequest* request) {
  using enum UserRequest::What;
  RETURN_IF_ERROR(ReadLatest());
  UserDraft draft = users_.Draft();
  UserMap& users = draft.plan.users;
  const UserMap before = users;
  service::UserRevision next = NextUserRevision(service_, draft.follows, request != nullptr);
  if (next.awaits_open_nodes && HaveOpenNodesGone()) next.awaits_open_nodes = false;
  Stored stored{draft.follows.number};
  std::optional<Access> loaded;
  if (request != nullptr) {
    if (request->what == kSetUser) {
      const auto& source = draft.access->source;
      RETURN_IF_ERROR(SetUser(users, request->words, source ? *source : service_.settings));
    } else if (request->what == kDeleteUsers) {
      ASSIGN_OR_RETURN(stored.deleted, DeleteUsers(users, request->words));
    } else {
      ASSIGN_OR_RETURN(loaded, ReloadAccess(*draft.access));
      LoadUsers(users, ConfiguredUsersOf(*loaded));
    }
    const bool ends_open_access = IsOpenToAll(before) && !IsOpenToAll(users);
    if (users != before) RETURN_IF_ERROR(CheckCommandsChange(draft, ends_open_access));
    if (ends_open_access && service_.cluster != nullptr) next.awaits_open_nodes = true;
    if (!loaded) NoteSuperseded(next, before, users, draft.plan.remembered);
  }
  stored.awaits_open_nodes = next.awaits_open_nodes;
  const bool differs =
      users != draft.stored || next.awaits_open_nodes != draft.follows.awaits_open_nodes;
  if (differs && MayStore()) {
    const service::UserUpdate update = UserUpdateOf(draft, next);
    ASSIGN_OR_RETURN(const bool is_stored, Store(update));
    if (!is_stored) return std::optional<Stored>();
    LogUserUpdate(service_.logger, update, request);
    users_.NoteStored(draft, update.revision);
    stored.revision = update.revision.number;
  }
  if (loaded) users_.NoteConfigured(*loaded, ConfiguredUsersOf(*loaded).definitions);
  // A restart must not take a change of the configuration, which is now stored, for a new one.
  WarnOf(users_.Persist());
  return std::optional(stored);
}

Status UserKeeper::CheckCommandsChange(const UserDraft& draft, bool ends_open_access) const {
  if (service_.cluster == nullptr) return OkStatus();
  if (!MayStore()) {
    return service::InvalidArgument(
        fmt::format("changing users needs cluster version {}; upgrade all nodes",
                    cluster::kStoredUsersVersion));
  }
  if (!ends_open_access) return OkStatus();
  RETURN_IF_ERROR(CheckPeersAreAuthenticated(draft.access->peers));
  const std::shared_ptr<const cluster::ClusterStatus> status = service_.cluster->status();
  const cluster::MemberStatus* const silent = SilentMemberWithoutUsers(*status);
  if (silent == nullptr) return OkStatus();
  return service::InvalidArgument(
      fmt::format("node {} cannot be reached, and might go on serving clients without a login: "
                  "start or remove it first",
                  cluster::IdText(silent->member.id)));
}

Result<bool> UserKeeper::Store(const service::UserUpdate& update) {
  // Without the file, the first stored users would look like those of a restored copy.
  if (update.expected == 0) RETURN_IF_ERROR(users_.Persist(/*even_without_users=*/true));
  const std::string encoded = cluster::Encode(update);
  ShardCall call(FirstShard(service_),
                 std::array<std::string_view, 3>{"beach.shared", "users", encoded});
  ASSIGN_OR_RETURN(const Answer answer, call.Await(stopping_));
  return answer.integer == 1;
}

Status UserKeeper::Save() {
  RETURN_IF_ERROR(ReadLatest());
  const UserDraft draft = users_.Draft();
  ASSIGN_OR_RETURN(const Access saved, SaveUsers(draft.plan.users, *draft.access));
  UserDefinitions remembered = ConfiguredUsersOf(saved).definitions;
  for (const std::string& name : saved.outside_acl_file) {
    remembered.erase(name);
    if (const auto kept = draft.plan.remembered.find(name); kept != draft.plan.remembered.end())
      remembered.insert(*kept);
  }
  users_.NoteConfigured(saved, std::move(remembered));
  return users_.Persist();
}

}  // namespace beachdb::server
