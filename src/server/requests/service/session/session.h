// The state of one client connection, such as its protocol, database, user, transaction and
// subscriptions. The session also groups the connection's requests into batches called pipelines.
// It first checks that each command exists, has the right number of arguments, and is allowed by
// the user's ACL.
//
// Consecutive reads share a pipeline. A pipeline that starts with a write accepts both reads and
// writes, so `SET a 1, GET a, SET a 2, GET a` in one packet returns 1 and 2 and needs only one
// sync. Any other command gets a pipeline of its own.
//
// Thread safety: none. Only the thread that owns the connection uses its session.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "protocol/reply.h"
#include "protocol/request.h"
#include "service/auth/login.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/session/transaction_state.h"
#include "service/sharded/session_audit.h"

namespace beachdb::service {

class ClientTracking;

class Session {
 public:
  Session(Service& service, std::uint64_t id, std::string address);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Adds the request to the pipeline, either as a command to run or as a finished reply. Returns
  // false, without adding it, if the request cannot join this pipeline. The caller must then offer
  // it again with an empty pipeline.
  bool Admit(const protocol::Request& request, Pipeline& pipeline);
  // Updates the session, the latency metrics and the slow log after commands of the pipeline have
  // run and produced replies.
  void NoteAnswered(Pipeline& pipeline, std::uint64_t now);
  // Records in the latency metrics and the slow log that a submitted pipeline has missed its
  // deadline. `from` is the index of its first command without a reply.
  void NoteLate(const Pipeline& pipeline, std::size_t from, std::uint64_t sent, std::uint64_t now);
  // Closes the connection instead of answering the pipeline's command `index` with an error that
  // sends the client to another server. Returns false, and does nothing, unless the client uses
  // RESP and may send the pipeline's earlier commands again.
  bool CloseInsteadOfFailing(const Pipeline& pipeline, std::size_t index);
  // Returns whether `message` should be delivered to this connection. The connection must still
  // have the subscription, and its user must be allowed to read the message's channel.
  bool Wants(const Subscription& subscription, const Message& message);
  // Closes the scans that have not been used for longer than the option scan-timeout, and those
  // on a database that a snapshot has replaced.
  void CloseUnusedScans(std::uint64_t now);

  // Records the name in the client's TLS certificate. If a user with that name exists, the client
  // is logged in as that user without a password.
  void SetCertifiedName(std::string name);
  // Logs in as `user`, which is the result of VerifyPassword. Returns WRONGPASS if `user` is
  // nullptr, and sets `closing` after too many failures.
  Status LogIn(UserRef user);
  // Returns the counter of failed logins. It is allocated on first use, and is shared with the
  // thread that verifies passwords.
  const std::shared_ptr<FailedLogins>& failed_logins();
  const std::shared_ptr<ConnectionMemory>& memory() const { return memory_; }
  bool logged_in() { return CurrentUser() != nullptr; }
  // Returns the current user, or nullptr if the client is not authenticated.
  const User* user() { return CurrentUser().get(); }
  // Returns whether a command has deleted the user, or has forbidden a subscribed channel. As in
  // Redis, the connection then closes.
  bool is_revoked() {
    CurrentUser();
    return is_revoked_;
  }
  const Login& login() const { return login_; }
  // Restores the state of a new connection, as the RESET command requires.
  void Reset();

  Status Subscribe(const Subscription& subscription);
  void Unsubscribe(const Subscription& subscription);
  const std::set<Subscription>& subscriptions() const { return subscriptions_; }
  // The connection sends and runs nothing until the other nodes know this change of its
  // subscriptions (see Channels::confirmed_change), or until this monotonic time.
  struct AwaitedChange {
    std::uint64_t number = 0;  // 0 if it does not wait
    std::uint64_t until = 0;
  } awaited_change;
  void AwaitChange(std::uint64_t number);  // It ignores the number 0.
  void SetMonitoring(bool on);
  bool monitors() const { return monitors_; }
  // Returns whether a sharded cluster keeps the order of commands only within each slot.
  bool in_slot_order() const {
    if (order != Order::kDefault) return order == Order::kSlot;
    return on_cluster_port || service_.settings.pipeline_order != 0;
  }
  // Returns the request's command, or null if the request is malformed or a transaction is open.
  const CommandSpec* WouldRun(const protocol::Request& request) const;
  int database() const { return database_; }
  // Returns whether the client has ever popped, or is in the middle of a transaction.
  bool may_have_unfinished_work() const {
    return has_popped_ || transaction_.active() || is_watching();
  }
  bool is_watching() const { return transaction_.is_watching(); }
  std::uint64_t id() const { return id_; }
  ClientActivity& activity() { return *activity_; }

  protocol::Dialect dialect = protocol::Dialect::kResp2;
  bool buffered = false;  // If true, writes are acknowledged before they are synced.
  // The timeout of requests, in nanoseconds; 0 for the server's default.
  std::uint64_t deadline = 0;
  bool on_cluster_port = false;  // true if the client has connected to redis-cluster-port
  // The order that BEACH.ORDER has chosen. See in_slot_order.
  enum class Order : std::uint8_t { kDefault, kConnection, kSlot };
  Order order = Order::kDefault;
  bool closing = false;  // If true, the connection closes after sending its pending replies.
  bool awaits_final_save = false;  // If true, it closes only after the save of the stop.
  enum class Replies : std::uint8_t { kOn, kOff, kSkipNext };
  Replies replies = Replies::kOn;            // the mode of CLIENT REPLY
  std::unique_ptr<ClientTracking> tracking;  // null while client-side caching is off
  // REPLCONF sets the first three fields. SYNC sets the last, and the connection then sends the
  // file.
  struct Sync {
    bool accepts_end_mark = false;
    bool wants_only_rdb = false;
    bool is_for_valkey = false;
    bool is_requested = false;
  } sync;

 private:
  // Returns the user after applying any change of the users, or nullptr if the client is not
  // authenticated.
  const UserRef& CurrentUser() {
    if (login_.generation != service_.users.generation()) [[unlikely]]
      RefreshLogin();
    return login_.user;
  }
  void RefreshLogin();
  // Returns whether the connection or the server is in a state that concerns plain commands too.
  bool HasModes() const;
  // Continues Admit for a request of any kind. `allowed` is the result of Check.
  bool AdmitAny(const CommandSpec* spec, Status allowed, const protocol::Request& request,
                Pipeline& pipeline);
  enum class Admission : std::uint8_t { kRuns, kQueued, kRejected };
  // Counts the request, which has become the pipeline's command `index`, and closes a full
  // pipeline.
  void NoteAdmitted(const CommandSpec* spec, Admission admission, Arguments args,
                    Pipeline& pipeline, std::size_t index);
  // Returns an error if the command must be rejected without running. `spec` is null for an unknown
  // command.
  Status Check(const CommandSpec* spec, Arguments args);
  bool in_subscribed_mode() const {
    return dialect == protocol::Dialect::kResp2 && !subscriptions_.empty();
  }
  // Returns the database that the next command uses, which a queued SELECT may have changed.
  std::uint8_t NextDatabase() const { return transaction_.selected_database().value_or(database_); }
  void SetDatabase(std::uint8_t database);
  void SetStaleReads(bool on);
  // Returns whether the command needs to know which logical database is selected. Such a command
  // must wait until an earlier transaction that contains a SELECT has finished (see
  // database_undecided_).
  bool DependsOnDatabase(const CommandSpec* spec, Arguments args) const;
  Status ReserveMemory(const CommandSpec& spec, Arguments args, Pipeline& pipeline);
  bool IsAnsweredHere(const CommandSpec& spec) const;
  // Returns whether the request, which runs on `route`, can be appended to the pipeline. An empty
  // pipeline accepts any request, and takes its shard, route and timeout from that request.
  bool Fit(Pipeline& pipeline, Route route, const CommandSpec* spec,
           const protocol::Request& request);
  // Ends the modes that last for one command, after that command was added to the pipeline.
  void AdvanceModes(const CommandSpec* spec, Pipeline& pipeline);
  // Shows an accepted command to the monitors. For EXEC, it first shows the transaction's commands,
  // which are those of `pipeline` from index `from` on.
  void ShowToMonitors(const CommandSpec& spec, Arguments args, const Pipeline& pipeline,
                      std::size_t from);
  // Answers the commands of the transaction that concern this node, before `exec` is added to the
  // pipeline. REQUIRES: the pipeline is empty.
  Status PrepareExec(const CommandSpec& exec, Arguments args, Pipeline& pipeline);
  void Reject(const CommandSpec* spec, const Error& why, protocol::Reply& reply);
  void AnswerHere(const CommandSpec& spec, Arguments args, std::size_t index,
                  protocol::Reply& reply);
  void Add(const CommandSpec& spec, const protocol::Request& request, Pipeline& pipeline);
  void AddSpecial(Command command, const protocol::Request& request, Pipeline& pipeline);

  Service& service_;
  const std::uint64_t id_;
  const std::string address_;
  const std::shared_ptr<ClientActivity> activity_ = std::make_shared<ClientActivity>();
  const CommandSpec* latest_spec_ = nullptr;  // caches the latest lookup in the command table
  const std::shared_ptr<ConnectionMemory> memory_ = std::make_shared<ConnectionMemory>();
  std::uint8_t database_ = 0;
  bool monitors_ = false;
  bool has_popped_ = false;
  bool is_revoked_ = false;
  bool stale_reads_ = false;  // true after READONLY
  // True if it is not yet known which logical database later commands will use. This happens when
  // the current pipeline contains a transaction with a SELECT, which takes effect only if the
  // transaction commits.
  bool database_undecided_ = false;
  // The index in the current pipeline of the latest SELECT outside a transaction. If a transaction
  // earlier in the pipeline also contains a SELECT, this later one takes precedence.
  std::size_t selected_at_ = 0;

  Login login_;  // as of the latest call of CurrentUser
  std::shared_ptr<FailedLogins> failed_logins_;
  TransactionState transaction_{service_, memory_};
  // The changes that the transaction in the current pipeline makes if it commits, or null.
  std::unique_ptr<ConnectionChanges> changes_;
  std::shared_ptr<OpenScans> scans_;
  std::set<Subscription> subscriptions_;
  // The total number of bytes after the first '*' in the patterns of subscriptions_.
  std::size_t wildcard_bytes_ = 0;
  Charge subscriptions_charge_;
  // It is null on a standalone server, whose idle connections should not pay for it.
  const std::unique_ptr<SessionAudit> audit_ =
      service_.cluster != nullptr ? std::make_unique<SessionAudit>(service_, address_) : nullptr;
};

}  // namespace beachdb::service
