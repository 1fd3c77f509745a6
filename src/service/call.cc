#include "service/call.h"

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::service {

Call::Call(Evaluator& evaluator, Parcel& its_parcel, std::size_t index, std::size_t planned,
           protocol::Reply& its_reply)
    : service(evaluator.service_),
      parcel(its_parcel),
      command(parcel.commands()[index]),
      args(parcel.ArgsOf(command)),
      reply(its_reply),
      evaluator_(evaluator),
      index_(index),
      planned_(planned),
      reply_mark_(reply.mark()),
      turn_mark_(evaluator.place_.turn != nullptr ? turn().mark() : Turn::Mark()),
      turn_bytes_(evaluator.place_.turn != nullptr ? turn().bytes() : 0) {}

Status Call::Run() {
  return command.verb != nullptr ? command.verb->run(*this) : Replied(reply.Raw(args[0]));
}

void Call::Fail(const Error& error) {
  service.metrics.Of(*command.verb).failed.Add();
  if (evaluator_.place_.turn != nullptr) turn().Rewind(turn_mark_);
  if (command.members > 0) parcel.selected.reset();
  reply.Rewind(reply_mark_);
  reply.Failure(error);
}

Call Call::Member(std::size_t i) {
  Call member(evaluator_, parcel, index_ + 1 + i, planned_, reply);
  member.turn_bytes_ = turn_bytes_;
  return member;
}

Result<std::int64_t> Call::Integer(std::size_t i) const {
  if (i >= args.size()) return SyntaxError();
  if (const auto number = protocol::ParseInteger(args[i])) return *number;
  return Wrong("value is not an integer or out of range");
}

Result<std::uint8_t> Call::Database(std::size_t i) const {
  ASSIGN_OR_RETURN(const std::int64_t number, Integer(i));
  if (number < 0 || number >= kDatabases) return Wrong("DB index is out of range");
  return static_cast<std::uint8_t>(number);
}

Error Call::NoSubcommand() const {
  return Wrong(fmt::format("unknown subcommand or wrong number of arguments for '{}'. Try {} {}",
                           EscapeBytes(args[1]), args[0], command.verb->syntax));
}

Status Call::CheckAdmin() const {
  if (user().admin) return OkStatus();
  return Wrong(fmt::format("NOPERM User {} has no permissions to run the '{}|{}' command",
                           user().name, command.verb->name, protocol::Lower(args[1])));
}

Result<Found> Call::Get(std::size_t i) {
  const KeySpec& keys = command.verb->keys;
  Result<Found> value =
      command.looks_up
          ? evaluator_.Read(args[i], planned_ + command.first_lookup + (i - keys.first) / keys.step)
          : Find(args[i]);
  if (value.ok() && command.verb->route == Route::kRead) CountRead(*value);
  return value;
}

Status Call::CheckValueSize(std::uint64_t bytes) const {
  const std::uint64_t max = service.settings.max_value_size;
  if (bytes <= max) return OkStatus();
  service.metrics.too_large.Add();
  return Wrong("string exceeds maximum allowed size of " + FormatBytes(max) + " (max-value-size)");
}

Status Call::Put(std::string_view key, Value value) {
  if (value.ends_ms != 0 && value.ends_ms <= evaluator_.now_ms_) return Delete(key);
  RETURN_IF_ERROR(CheckValueSize(value.bytes.size()));
  return Write({Change::What::kPut, key, value.bytes, value.ends_ms});
}

Status Call::DeleteRange(int database, const KeyRange& range) {
  RETURN_IF_ERROR(user().Check(Right::kWrite, range));
  for (const KeyRange& stored : StoredRanges(database, range)) {
    if (stored.from.size() > kMaxKeySize || stored.to.size() > kMaxKeySize)
      return Wrong("a bound is longer than any key");
    RETURN_IF_ERROR(Write({Change::What::kDeleteRange, stored.from, stored.to}));
  }
  return OkStatus();
}

Status Call::Write(Change change) {
  const std::uint64_t max = service.settings.max_request_size;
  if (turn().bytes() - turn_bytes_ + change.value.size() > max) {
    service.metrics.too_large.Add();
    return Error(Code::kNotSupported,
                 "ERR a transaction may write " + FormatBytes(max) + " (max-request-size)");
  }
  for (std::string_view* bytes : {&change.key, &change.value}) {
    if (!bytes->empty() && !parcel.Holds(*bytes)) *bytes = turn().Keep(*bytes);
  }
  turn().Add(change);
  return OkStatus();
}

}  // namespace beachdb::service
