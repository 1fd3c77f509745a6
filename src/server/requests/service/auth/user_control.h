// The interface through which commands and the cluster reach the part of the server that changes
// the users (see daemon/users/user_keeper.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "server_base/cluster_control.h"
#include "service/command_spec.h"

namespace beachdb::service {

class Call;

// A command that changes the users or their file. Thread safety: thread-safe.
class UserRequest {
 public:
  enum class What : std::uint8_t { kSetUser, kDeleteUsers, kLoad, kSave };

  UserRequest(What kind, std::vector<std::string> arguments, std::string user)
      : what(kind), words(std::move(arguments)), author(std::move(user)) {}

  // The number in the outcome is that of the deleted users.
  void Finish(Result<std::int64_t> outcome) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    outcome_ = std::move(outcome);
  }
  std::optional<Result<std::int64_t>> outcome() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return outcome_;
  }

  const What what;
  const std::vector<std::string> words;  // a name and its rules, or the names to delete
  const std::string author;

 private:
  mutable Mutex mu_;
  std::optional<Result<std::int64_t>> outcome_ GUARDED_BY(mu_);
};

// Thread safety: thread-safe. No function blocks.
class UserControl {
 public:
  virtual ~UserControl() = default;
  // The request is skipped if its command has ended before its turn.
  virtual void Submit(std::weak_ptr<UserRequest> request) = 0;
  // Notes the report of another node, which may have newer users.
  virtual void OnReport(const cluster::NodeReport& report) = 0;
  // Returns the number of the latest revision that this node enforces, even after a restart.
  virtual std::uint64_t confirmed_revision() const = 0;
  // Returns the names of the users whose change in this node's configuration was not applied,
  // separated by commas.
  virtual std::string conflicts() const = 0;
  // Returns whether the node's configuration has demanded a login at any time since its start.
  virtual bool is_login_configured() const = 0;
};

// Returns the kind of the request if it changes the users or their file.
std::optional<UserRequest::What> UserChangeOf(const CommandSpec& spec, Arguments args);
// Runs such a command. Its handler runs again until the change has ended.
Status RunUserChange(Call& call);

// The last two values of UserControl travel among the options of the root's reports.
void AddUsersToReport(const UserControl& users, std::vector<cluster::ReportedOption>& options);
std::uint64_t UserRevisionIn(const cluster::NodeReport& report);
std::string_view UserConflictsIn(const cluster::NodeReport& report);
// Returns the sentences that tell an operator of the conflicts of a node, such as "This server".
std::string DescribeUserConflicts(std::string_view node, std::string_view conflicts);

}  // namespace beachdb::service
