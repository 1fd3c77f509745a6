// Holds this node's copy of the stored users, and keeps Service::users up to date. The users in
// force are the stored ones, with those changes of the configuration that are not stored yet.
//
// The node keeps the copy and its previous definitions in the file BEACHD-USERS, so that it can
// check logins as soon as it starts. docs/internals/formats/users.md specifies the file.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "daemon/access/access.h"
#include "daemon/users/user_plan.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::server {

// A node trusts a read of the users for this long after its beginning.
inline constexpr std::uint64_t kUserLeaseNanos = 3 * service::kSecond;

// The result of a linearizable read.
struct ReadUsers {
  service::StoredUsers stored;
  std::uint64_t known = 0;        // `stored` has only its revision if that has this number.
  std::uint64_t began = 0;        // in monotonic nanoseconds
  bool is_of_first_shard = true;  // The other shards may lack a change that is not acknowledged.
};

// The next state of the users, which the caller may change further before it stores it.
struct UserDraft {
  service::UserRevision follows;  // the stored revision
  UserMap stored;
  UserPlan plan;
  UserPlanCause cause = UserPlanCause::kChange;
  std::shared_ptr<const Access> access;
};

class NodeUsers {
 public:
  // `on_change` is called after each change, and must not call this class.
  NodeUsers(service::Service& service, std::function<void()> on_change);

  // Reads the file. Call it before the database is opened, and after the first call of Configure.
  Status Open() EXCLUDES(mu_);
  // Puts a new configuration into force, and looks for the file RESET-USERS.
  void Configure(const Access& access) EXCLUDES(mu_);
  // Notes that the node will get all its data from its cluster, so that they are no restored copy.
  void NoteEmptyMember() EXCLUDES(mu_);
  void Adopt(ReadUsers read) EXCLUDES(mu_);
  // Ends or extends the lease of a node whose cluster has changed its version.
  void UpdateLease() EXCLUDES(mu_);

  UserDraft Draft() const EXCLUDES(mu_);
  // Notes that the users of the draft are stored, with this revision.
  void NoteStored(const UserDraft& draft, service::UserRevision revision) EXCLUDES(mu_);
  // Notes that the files now have these definitions, and that all their changes have been made.
  void NoteConfigured(const Access& access, UserDefinitions remembered) EXCLUDES(mu_);
  // Writes the file if it is outdated. A standalone server without users normally has none.
  Status Persist(bool even_without_users = false) EXCLUDES(file_mu_, mu_);

  // Returns whether the configuration has changes that are not stored.
  bool has_unstored_changes() const EXCLUDES(mu_);
  bool awaits_open_nodes() const EXCLUDES(mu_);  // see UserRevision
  // Returns whether the node has no users, and so no rights that it could enforce for too long.
  bool needs_no_lease() const EXCLUDES(mu_);
  // Returns whether the node has read the users from the first shard, also before a restart.
  bool knows_cluster() const EXCLUDES(mu_);
  bool has_read() const EXCLUDES(mu_);  // since the start
  std::uint64_t revision() const EXCLUDES(mu_);
  std::uint64_t confirmed_revision() const { return confirmed_; }
  std::string conflicts() const EXCLUDES(conflicts_mu_);

 private:
  cluster::ClusterId OwnCluster() const;
  void SetAccess(const Access& access) REQUIRES(mu_);
  void LookForReset() REQUIRES(mu_);
  void SetStored(service::StoredUsers stored) REQUIRES(mu_);
  // Decides at the first read whether the database has come from a backup.
  void CheckForRestore(const service::UserRevision& found) REQUIRES(mu_);
  void Publish(bool is_by_command) REQUIRES(mu_) EXCLUDES(conflicts_mu_);
  service::UserRef Compile(const service::StoredUser& user) const REQUIRES(mu_);
  void PublishLease() REQUIRES(mu_);
  void LogDifferences() REQUIRES(mu_);

  service::Service& service_;
  const std::function<void()> on_change_;
  std::atomic<std::uint64_t> confirmed_{0};

  Mutex file_mu_;
  std::shared_ptr<FileSystem> view_ GUARDED_BY(file_mu_);  // follows a rename of the directory
  std::optional<std::string> written_ GUARDED_BY(file_mu_);

  mutable Mutex mu_;
  std::shared_ptr<const Access> access_ GUARDED_BY(mu_);
  std::optional<bool> certificate_rule_ GUARDED_BY(mu_);  // see CertificateRuleOf
  ConfiguredUsers configured_ GUARDED_BY(mu_);
  std::optional<UserDefinitions> remembered_ GUARDED_BY(mu_);
  UserPlanCause cause_ GUARDED_BY(mu_) = UserPlanCause::kChange;
  service::UserRevision revision_ GUARDED_BY(mu_);
  UserMap stored_ GUARDED_BY(mu_);
  UserPlan plan_ GUARDED_BY(mu_);
  std::map<std::string, service::UserRef> in_force_ GUARDED_BY(mu_);  // of plan_.users
  cluster::ClusterId read_cluster_ GUARDED_BY(mu_) = 0;               // see knows_cluster
  bool has_read_ GUARDED_BY(mu_) = false;
  bool has_logged_ GUARDED_BY(mu_) = false;  // the differences from the present configuration
  bool is_file_outdated_ GUARDED_BY(mu_) = true;
  bool has_finished_reset_ GUARDED_BY(mu_) = false;  // RESET-USERS must be removed.
  std::uint64_t changed_at_ GUARDED_BY(mu_) = 0;     // when stored_ has last changed
  std::uint64_t lease_until_ GUARDED_BY(mu_) = 0;

  mutable Mutex conflicts_mu_;  // The Raft loop must not wait for mu_.
  std::string conflicts_ GUARDED_BY(conflicts_mu_);
};

}  // namespace beachdb::server
