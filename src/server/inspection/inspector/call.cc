#include "inspector/call.h"

#include <fmt/format.h>

#include "base/try.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/service.h"
#include "text/encodings.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::inspector {

std::string NameCursorJson(const std::optional<NameInDatabase>& name) {
  return name ? JsonText(fmt::format("{}:{}", name->first, name->second)) : "null";
}

Status Call::RequireAdmin() const {
  if (user_.admin) return OkStatus();
  return service::InvalidArgument(fmt::format("NOPERM User {} is not an admin", user_.name));
}

Result<std::string> Call::Bytes(const std::string& name) const {
  std::string bytes;
  for (std::string_view rest = Text(name); !rest.empty();) {
    if (rest.front() != '\\' || rest.starts_with("\\\\")) {
      bytes += rest.front();
      rest.remove_prefix(rest.front() == '\\' ? 2 : 1);
      continue;
    }
    const std::string byte =
        rest.starts_with("\\x") ? HexDecode(rest.substr(2, 2)).value_or("") : "";
    if (byte.empty())
      return service::InvalidArgument(
          name + ": a backslash must be doubled, or be followed by x and two hex digits");
    bytes += byte;
    rest.remove_prefix(4);
  }
  return bytes;
}

Result<std::uint64_t> Call::Number(const std::string& name,
                                   std::optional<std::uint64_t> otherwise) const {
  const std::optional<std::uint64_t> number =
      Text(name).empty() ? otherwise : types::ParseRowCount(Text(name));
  if (!number) return service::InvalidArgument(name + ": expected a number");
  return *number;
}

Result<std::uint64_t> Call::Count(const std::string& name, std::uint64_t otherwise,
                                  std::uint64_t most) const {
  ASSIGN_OR_RETURN(const std::uint64_t count, Number(name, otherwise));
  if (count >= 1 && count <= most) return count;
  return service::InvalidArgument(fmt::format("{}: expected a number from 1 to {}", name, most));
}

Result<std::uint64_t> Call::Limit(std::uint64_t otherwise, std::uint64_t most) const {
  return Count("limit", otherwise, most);
}

Result<ScanBudget> Call::Budget() const {
  ASSIGN_OR_RETURN(const std::uint64_t items,
                   Count("examine", ScanBudget::kItemsMax, ScanBudget::kItemsMax));
  return ScanBudget(subject_.clock, items);
}

Result<NameInDatabase> Call::NameCursor() const {
  ASSIGN_OR_RETURN(const std::string cursor, Bytes("cursor"));
  if (cursor.empty()) return NameInDatabase();
  const std::size_t colon = cursor.find(':');
  const std::optional<std::uint64_t> database = types::ParseRowCount(cursor.substr(0, colon));
  if (colon == std::string::npos || !database || *database >= service::kDatabases)
    return service::InvalidArgument("cursor: expected the field next of an earlier reply");
  return NameInDatabase(static_cast<int>(*database), cursor.substr(colon + 1));
}

Result<ScanOrder> Call::Order() const {
  const std::string_view text = Text("reverse");
  if (text == "1" || text == "true") return ScanOrder::kReverse;
  if (text.empty() || text == "0" || text == "false") return ScanOrder::kForward;
  return service::InvalidArgument("reverse: expected 0 or 1");
}

Result<LogicalDb> Call::Database() const {
  RETURN_IF_ERROR(RequireKeys());
  if (Text("db") == "raw" || (Text("db").empty() && subject_.service == nullptr)) {
    RETURN_IF_ERROR(RequireAdmin());
    return LogicalDb();
  }
  if (const Result<int> number = DatabaseNumber(); number.ok()) return LogicalDb(*number);
  return service::InvalidArgument(
      fmt::format("db: expected raw, or a number below {}", service::kDatabases));
}

Result<int> Call::DatabaseNumber() const {
  const Result<std::uint64_t> number = Number("db", 0);
  if (number.ok() && *number < service::kDatabases) return static_cast<int>(*number);
  return service::InvalidArgument(
      fmt::format("db: expected a number below {}", service::kDatabases));
}

Status Call::RequireKeys() const {
  const service::Shard* const shard = subject_.shard;
  if (shard == nullptr || shard->layout || !shard->service.is_sharded()) return OkStatus();
  return service::InvalidArgument(
      "shard: each shard has a part of the keys; add shard=N for one of them");
}

bool Call::Owns(std::string_view stored) const {
  return subject_.shard == nullptr || subject_.shard->Owns(stored);
}

Result<std::string> Call::KeyName(LogicalDb database) const {
  ASSIGN_OR_RETURN(std::string key, Bytes("key"));
  RETURN_IF_ERROR(user_.Check(service::Right::kRead, key));
  if (database) RETURN_IF_ERROR(service::CheckKey(*database, key));
  return key;
}

Result<RequestedKey> Call::Key() const {
  ASSIGN_OR_RETURN(const LogicalDb database, Database());
  ASSIGN_OR_RETURN(const std::string key, KeyName(database));
  RequestedKey requested{key, database ? service::StoredKey(*database, key) : key};
  if (Owns(requested.stored)) return requested;
  return service::InvalidArgument(
      "key: it belongs to another shard; choose the shard that has the key's slot");
}

}  // namespace beachdb::inspector
