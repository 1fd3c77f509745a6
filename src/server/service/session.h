// What one connection has said of itself, and the gate through which its requests become commands:
// the command must exist, with so many arguments, and its user must have the right.
//
// From a write on, reads join its pipeline: `SET a 1, GET a, SET a 2, GET a` in one packet gives 1
// and 2, with one sync. Whatever else comes is a pipeline by itself.
//
// Thread safety: its reactor's alone.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "protocol/reply.h"
#include "protocol/request.h"
#include "service/authenticator.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/transaction_state.h"

namespace beachdb::service {

class Session {
 public:
  Session(Service& service, std::uint64_t id, std::string address);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Adds the request to the pipeline, as a command or as its answer. False: it must begin the next
  // pipeline, and nothing has changed.
  bool Admit(const protocol::Request& request, Pipeline& pipeline);
  // A trip of the pipeline has ended, with replies.
  void NoteAnswered(Pipeline& pipeline, std::uint64_t now);
  // Records a trip that has passed its deadline. `from` is its first command without a reply.
  void NoteLate(const Pipeline& pipeline, std::size_t from, std::uint64_t sent, std::uint64_t now);
  // Returns whether the session still wants the message and may receive it.
  bool Wants(const Subscription& subscription, const Message& message);
  void CloseUnusedScans(std::uint64_t now);

  // Whom the peer's certificate names.
  void SetCertifiedName(std::string name);
  // Takes the result of VerifyPassword. Returns WRONGPASS for nullptr.
  Status LogIn(UserRef user);
  const std::shared_ptr<FailedLogins>& failed_logins() { return authenticator_.failed_logins(); }
  const std::shared_ptr<ConnectionMemory>& memory() const { return memory_; }
  bool logged_in() { return CurrentUser() != nullptr; }
  // As at the beginning.
  void Reset();

  Status Subscribe(const Subscription& subscription);
  void Unsubscribe(const Subscription& subscription);
  const std::set<Subscription>& subscriptions() const { return subscriptions_; }
  std::uint64_t id() const { return id_; }
  ClientActivity& activity() { return *activity_; }

  protocol::Dialect dialect = protocol::Dialect::kResp2;
  bool buffered = false;
  std::uint64_t deadline = 0;  // nanoseconds; 0: the server's
  bool closing = false;        // to be closed once its replies are sent

 private:
  const UserRef& CurrentUser();
  Status Check(const CommandSpec* spec, Arguments args);
  bool in_subscribed_mode() const {
    return dialect == protocol::Dialect::kResp2 && !subscriptions_.empty();
  }
  std::uint8_t NextDatabase() const { return transaction_.selected_database().value_or(database_); }
  void SetDatabase(std::uint8_t database);
  bool DependsOnDatabase(const CommandSpec* spec, Arguments args) const;
  Status ReserveMemory(const CommandSpec& spec, Arguments args, Pipeline& pipeline);
  bool IsAnsweredHere(const CommandSpec& spec) const;
  bool Fit(Pipeline& pipeline, Route route, const protocol::Request& request);
  void Reject(const CommandSpec* spec, const Error& why, protocol::Reply& reply);
  void AnswerHere(const CommandSpec& spec, Arguments args, std::size_t index,
                  protocol::Reply& reply);
  void Add(const CommandSpec& spec, const protocol::Request& request, Pipeline& pipeline);

  Service& service_;
  const std::uint64_t id_;
  const std::shared_ptr<ClientActivity> activity_ = std::make_shared<ClientActivity>();
  const CommandSpec* latest_spec_ = nullptr;
  const std::shared_ptr<ConnectionMemory> memory_ = std::make_shared<ConnectionMemory>();
  std::uint8_t database_ = 0;
  // The current pipeline has an EXEC with a SELECT, so the database depends on whether that
  // commits.
  bool database_undecided_ = false;
  std::size_t selected_at_ =
      0;  // the place in the current pipeline of a SELECT that has decided it

  Authenticator authenticator_{service_, id_};
  TransactionState transaction_{service_, memory_};
  std::shared_ptr<OpenScans> scans_;
  std::set<Subscription> subscriptions_;
  std::size_t wildcard_bytes_ = 0;  // of its patterns
  Charge subscriptions_charge_;
};

}  // namespace beachdb::service
