// The transaction state of one connection: the commands queued since MULTI, and the watched keys.
//
// Queued commands do not run until EXEC. EXEC copies them into the connection's pipeline, and the
// sequencer then runs them together and commits them in one batch. As in Redis, an error while
// queueing makes the later EXEC fail with EXECABORT.
//
// Thread safety: none. Only the thread that owns the session uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "beachdb/result.h"
#include "service/pipeline.h"
#include "service/service.h"

namespace beachdb::service {

class Session;

// Some commands of a transaction concern the connection's own node, such as CLUSTER MYID and
// CLIENT SETNAME. A cluster's leader runs the transaction, and would answer them for itself.
//
// The connection's node therefore runs them when it receives EXEC, and puts their replies into the
// transaction in their place. A change to the connection must wait until the transaction has
// committed. Such a command is replaced with a SELECT of the current database, which also replies
// OK, and whose commit the leader reports in Pipeline::outcome.selected.
enum class Locality : std::uint8_t {
  kNone,               // The command runs on the leader.
  kReadsNode,          // It describes the node or the connection.
  kChangesConnection,  // It changes only its own connection, and replies OK.
  kChangesNode,        // It changes the node or other connections. A transaction cannot contain it.
};
// REQUIRES: the command is allowed in a transaction on a standalone server.
Locality LocalityOf(const CommandSpec& spec, Arguments args);

// The changes that a transaction makes to its connection if it commits.
struct ConnectionChanges {
  // Copies the name, the library and the flags of `labels` to the connection's ClientInfo.
  void ApplyLabels(Clients& clients) const;

  ClientInfo labels;
  std::optional<bool> stale_reads = {};  // the mode that READONLY or READWRITE has chosen
};

// Copies the commands of `queued` to `rewritten`, and replaces the local ones as described above.
// Returns the changes to the connection, which are not applied yet. Returns an error if the replies
// exceed max-request-size or the memory budget.
Result<std::unique_ptr<ConnectionChanges>> AnswerLocalCommands(Shard& shard, Session& session,
                                                               const Login& login,
                                                               const Pipeline& queued,
                                                               Pipeline& rewritten);

class TransactionState {
 public:
  TransactionState(Service& service, std::shared_ptr<ConnectionMemory> memory)
      : service_(service), memory_(std::move(memory)) {}

  // Returns whether the connection is between MULTI and EXEC.
  bool active() const { return queue_ != nullptr; }
  bool is_watching() const { return watch_ != nullptr; }
  // Returns whether `spec` would be queued now instead of run.
  bool Queues(const CommandSpec& spec) const { return active() && !spec.has(kNotQueued); }
  // Returns the number of queued commands, or nullopt outside a transaction.
  std::optional<std::size_t> queued_count() const {
    return active() ? std::optional(queue_->commands.commands().size()) : std::nullopt;
  }
  // Returns the database of the latest queued SELECT, or nullopt if none is queued.
  std::optional<std::uint8_t> selected_database() const {
    return active() ? queue_->database : std::nullopt;
  }

  // Returns whether a queued command must be answered by this node of a cluster.
  bool has_local_commands() const { return active() && queue_->local_commands > 0; }

  // Starts a transaction (MULTI). Its commands are authorized with the rights of `user`.
  void Begin(UserRef user);
  // Discards the queued commands and stops watching all keys.
  void Reset();
  // Tells the transaction that the connection's user is now `user`. If that is not the user who
  // sent MULTI, or if the user's permissions have changed, the transaction will fail at EXEC.
  void NoteUser(const UserRef& user);
  // Returns the Watch object that holds the connection's watched keys, and creates it in `shard`
  // if there is none.
  const std::shared_ptr<Watch>& CurrentWatch(Shard& shard);

  // The functions below may be called only between MULTI and EXEC, while active() is true.

  // Returns an error if the command is not allowed in a transaction, if it would make the
  // transaction larger than max-request-size, or if it is the EXEC of a failed transaction.
  Status Check(const CommandSpec& spec, Arguments args) const;
  // Reserves the memory that Queue needs for the command, or returns TRYAGAIN.
  Status Reserve(Arguments args);
  // Queues a command that is to run in `database`.
  void Queue(const CommandSpec& spec, Arguments args, std::uint8_t database);
  // Records that a queued SELECT changes the database for the commands after it.
  void Select(std::uint8_t database) { queue_->database = database; }
  // Makes the transaction fail at EXEC, and frees its commands.
  void Fail();
  const Pipeline& queued() const { return queue_->commands; }
  // Replaces the queued commands that concern this node with their replies.
  Result<std::unique_ptr<ConnectionChanges>> ReplaceLocalCommands(Shard& shard, Session& session,
                                                                  const Login& login);
  // Reserves the memory that AddExec needs in `pipeline`, or returns TRYAGAIN.
  Status ReserveExec(Pipeline& pipeline) const { return pipeline.ReserveFor(queue_->commands); }
  // Ends the transaction by appending `exec` to `pipeline`, followed by the queued commands. The
  // connection's watched keys move to `exec`, which checks them when it runs.
  void AddExec(Command exec, Arguments args, Pipeline& pipeline);

 private:
  Status CheckInCluster(const CommandSpec& spec, Arguments args) const;

  struct CommandQueue {
    CommandQueue(Budget& budget, const std::shared_ptr<ConnectionMemory>& memory,
                 UserRef multi_user)
        : commands(0, budget, memory, Charge::Kind::kRetained), user(std::move(multi_user)) {}
    Pipeline commands;
    UserRef user;  // the user who sent MULTI
    // The logical database that the latest queued SELECT chose.
    std::optional<std::uint8_t> database;
    std::size_t local_commands = 0;  // counted only in a cluster
    bool failed = false;
  };

  Service& service_;
  const std::shared_ptr<ConnectionMemory> memory_;
  std::unique_ptr<CommandQueue> queue_;  // null outside a transaction
  std::shared_ptr<Watch> watch_;         // the watched keys; null before the first WATCH
};

}  // namespace beachdb::service
