// What one connection has said of itself, and the gate through which its requests become commands:
// the verb must exist, with so many arguments, and its user must have the right.
//
// From a write on, reads join its parcel: `SET a 1, GET a, SET a 2, GET a` in one packet gives 1
// and 2, with one sync. Whatever else comes is a parcel by itself.
//
// Thread safety: its reactor's alone.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "protocol/reply.h"
#include "protocol/request.h"
#include "service/parcel.h"
#include "service/service.h"

namespace beachdb::service {

class Session {
 public:
  Session(Service& service, std::uint64_t id, std::string address);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Adds the request to the parcel, as a command or as its answer. False: it must begin the next
  // parcel, and nothing has changed.
  bool Admit(const protocol::Request& request, Parcel& parcel);
  // A trip of the parcel has ended, with replies.
  void NoteAnswered(Parcel& parcel, std::uint64_t now);
  // Appends the message, if it is still wanted and allowed.
  void Hear(const Subscription& subscription, const Message& message, std::string& out);
  void CloseUnusedScans(std::uint64_t now);

  // Whom the peer's certificate names.
  void Certify(std::string name);
  // The error is WRONGPASS, for nullptr; after some of them the session is over.
  Status LogIn(UserRef user);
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
  bool over = false;           // to be closed once its replies are sent

 private:
  // Between MULTI and EXEC.
  struct Transaction {
    Transaction(Budget& budget, UserRef its_user, std::uint8_t first_database)
        : members(0, budget), user(std::move(its_user)), database(first_database) {}
    Parcel members;
    UserRef user;           // by whose rights they were admitted
    std::uint8_t database;  // of the next one
    bool failed = false;
    bool selects = false;
  };

  const UserRef& CurrentUser();
  Status Check(const Verb* verb, Arguments args);
  Status CheckInTransaction(const Verb& verb, Arguments args);
  bool only_listens() const {
    return dialect == protocol::Dialect::kResp2 && !subscriptions_.empty();
  }
  bool IsAnsweredHere(const Verb& verb) const;
  bool Fit(Parcel& parcel, Route route, const protocol::Request& request);
  void Reject(const Verb* verb, const Error& why, protocol::Reply& reply);
  void AnswerHere(const Verb& verb, Arguments args, protocol::Reply& reply);
  void Add(const Verb& verb, const protocol::Request& request, Parcel& parcel);

  Service& service_;
  const std::uint64_t id_;
  const std::shared_ptr<ClientActivity> activity_ = std::make_shared<ClientActivity>();
  const Verb* latest_verb_ = nullptr;
  std::uint8_t database_ = 0;

  UserRef user_;
  bool by_password_ = false;
  std::uint64_t users_generation_ = 0;
  std::string certified_name_;
  int failed_logins_ = 0;

  std::unique_ptr<Transaction> transaction_;
  std::shared_ptr<Watch> watch_;
  std::shared_ptr<OpenScans> scans_;
  std::set<Subscription> subscriptions_;
  std::size_t searching_bytes_ = 0;  // of its patterns
  Charge subscriptions_charge_;
};

// The name and the password in an AUTH or a HELLO; nullopt: there are none.
struct Credentials {
  std::string_view name;
  std::string_view password;
};
std::optional<Credentials> CredentialsIn(const Verb& verb, Arguments args);

}  // namespace beachdb::service
