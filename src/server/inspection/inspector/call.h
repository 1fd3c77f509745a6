// One request for a route of the inspector. It validates the parameters, and translates the keys
// of a logical database to the keys that the engine stores.
//
// Errors: an invalid parameter is kInvalidArgument. So is a missing right, whose message begins
// with NOPERM.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json_object.h"
#include "beachdb/db.h"
#include "beachdb/result.h"
#include "http/http_message.h"
#include "inspector/scan_budget.h"
#include "inspector/subject.h"
#include "service/auth/users.h"

namespace beachdb::inspector {

using Reply = Result<server::HttpResponse>;

inline server::HttpResponse JsonReply(std::string json) { return {200, std::move(json) + "\n"}; }
inline server::HttpResponse JsonReply(const JsonObject& json) { return JsonReply(json.Text()); }
// Returns the JSON for a time in which 0 means none, such as the expiry of a key without a TTL.
inline std::string TimeOrNull(std::uint64_t ms) { return ms == 0 ? "null" : std::to_string(ms); }
template <typename Number>
std::string NumberOrNull(std::optional<Number> number) {
  return number ? std::to_string(*number) : "null";
}
inline std::string TextArray(std::vector<std::string> texts) {
  for (std::string& text : texts) text = JsonText(text);
  return JsonArray(texts);
}

// The number of a logical database, or nullopt for the keys as the engine stores them.
using LogicalDb = std::optional<int>;

// The number of a logical database, and a name in it. Its cursor has the form DATABASE:NAME.
using NameInDatabase = std::pair<int, std::string>;
std::string NameCursorJson(const std::optional<NameInDatabase>& name);

struct RequestedKey {
  std::string name;    // the key as the user knows it
  std::string stored;  // the key as the engine stores it
};

class Call {
 public:
  Call(const Subject& subject, const service::User& user, const server::HttpRequest& request)
      : subject_(subject), user_(user), request_(request) {}

  const Subject& subject() const { return subject_; }
  const service::User& user() const { return user_; }
  // REQUIRES: subject().db.ok(). That is checked in advance for the routes that read files.
  const Db& db() const { return **subject_.db; }

  Status RequireAdmin() const;
  // Returns an error if the subject is the root of a sharded cluster, which has no keys.
  Status RequireKeys() const;
  // Returns false for a stored key that belongs to another shard.
  bool Owns(std::string_view stored) const;

  // Returns a parameter, which is empty if it is absent.
  std::string_view Text(const std::string& name) const { return request_.Parameter(name); }
  // Returns the bytes of a parameter that is escaped text.
  Result<std::string> Bytes(const std::string& name) const;
  // Returns a parameter that is a number. It is required if there is no `otherwise`.
  Result<std::uint64_t> Number(const std::string& name,
                               std::optional<std::uint64_t> otherwise = std::nullopt) const;
  // Returns the parameter "limit", which must be between 1 and `most`.
  Result<std::uint64_t> Limit(std::uint64_t otherwise, std::uint64_t most) const;
  // Returns a budget for as many items as the parameter "examine" allows.
  Result<ScanBudget> Budget() const;
  // Returns the parameter "cursor" of a route that lists names of all databases.
  Result<NameInDatabase> NameCursor() const;
  // Returns the order that the parameter "reverse" selects.
  Result<ScanOrder> Order() const;
  // Returns the parameter "db", if the user may use that database.
  Result<LogicalDb> Database() const;
  // Returns the parameter "key", if the user may read that key.
  Result<RequestedKey> Key() const;
  // These functions work like Database and Key for a route that does not read the subject's
  // database, so the key may belong to any shard.
  Result<int> DatabaseNumber() const;
  Result<std::string> KeyName(LogicalDb database) const;

 private:
  // Returns a parameter that must be between 1 and `most`.
  Result<std::uint64_t> Count(const std::string& name, std::uint64_t otherwise,
                              std::uint64_t most) const;

  const Subject& subject_;
  const service::User& user_;
  const server::HttpRequest& request_;
};

}  // namespace beachdb::inspector
