// The commands of hashes.
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/hashes/hash_steps.h"
#include "commands/hashes/member_replies.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "service/call.h"
#include "service/errors.h"
#include "types/hash/hash.h"

namespace beachdb::service {
namespace {

using types::Hash;

// Stores the pairs of HSET or HMSET, and returns the number of new fields.
Result<std::int64_t> SetFields(Call& call, std::string_view command_name) {
  if (call.args.size() % 2 != 0) return WrongArity(command_name);
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    PrefetchFromArgument(call, hash.collection(), i, {.step = 2});
    ASSIGN_OR_RETURN(const bool is_new, hash.Put(call.args[i], call.args[i + 1]));
    added += is_new ? 1 : 0;
  }
  RETURN_IF_ERROR(SaveHash(call, hash, {"hset"}));
  return added;
}

Status HSet(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t added, SetFields(call, "hset"));
  return call.ReplyInteger(added);
}

Status HMSet(Call& call) {
  RETURN_IF_ERROR(SetFields(call, "hmset"));
  return call.ReplyOk();
}

Status HSetNx(Call& call) {
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  ASSIGN_OR_RETURN(const bool exists, hash.Contains(call.args[2]));
  if (exists) return call.ReplyInteger(0);
  RETURN_IF_ERROR(hash.Put(call.args[2], call.args[3]));
  RETURN_IF_ERROR(SaveHash(call, hash, {"hset"}));
  return call.ReplyInteger(1);
}

Status HGet(Call& call) {
  ASSIGN_OR_RETURN(const Hash& hash, OpenHash(call));
  std::string buffer;
  for (std::size_t i = 2; i < call.args.size() && !call.reply.overflowed(); ++i) {
    PrefetchFromArgument(call, hash.collection(), i);
    RETURN_IF_ERROR(ReplyField(call, hash, call.args[i], buffer));
  }
  return OkStatus();
}

Status HMGet(Call& call) {
  call.reply.Array(call.args.size() - 2);
  return HGet(call);
}

Status HDel(Call& call) {
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  std::int64_t removed = 0;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    PrefetchFromArgument(call, hash.collection(), i);
    ASSIGN_OR_RETURN(const bool existed, hash.Remove(call.args[i]));
    removed += existed ? 1 : 0;
  }
  if (removed > 0) RETURN_IF_ERROR(SaveHash(call, hash, {"hdel"}));
  return call.ReplyInteger(removed);
}

// Redis 7.2 has no HGETDEL. The errors are those of Valkey.
Status HGetDel(Call& call) {
  constexpr std::size_t kFirstField = 4;
  if (!call.Is(2, "fields")) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(3));
  if (std::cmp_not_equal(count, call.args.size() - kFirstField)) {
    return InvalidArgument(
        "numfields should be greater than 0 and match the provided number of fields");
  }
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  bool has_changed = false;
  call.reply.Array(call.args.size() - kFirstField);
  std::string buffer;
  for (std::size_t i = kFirstField; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const bool exists, ReplyField(call, hash, call.args[i], buffer));
    if (exists) RETURN_IF_ERROR(hash.Remove(call.args[i]));
    has_changed = has_changed || exists;
  }
  return has_changed ? SaveHash(call, hash, {"hdel"}) : OkStatus();
}

Status HLen(Call& call) {
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  ASSIGN_OR_RETURN(const std::uint64_t size, hash.Count());
  return call.ReplyInteger(static_cast<std::int64_t>(size));
}

Status HStrLen(Call& call) {
  ASSIGN_OR_RETURN(const Hash& hash, OpenHash(call));
  std::string value;
  RETURN_IF_ERROR(hash.Get(call.args[2], value));
  return call.ReplyInteger(static_cast<std::int64_t>(value.size()));
}

Status HExists(Call& call) {
  ASSIGN_OR_RETURN(const Hash& hash, OpenHash(call));
  ASSIGN_OR_RETURN(const bool exists, hash.Contains(call.args[2]));
  return call.ReplyInteger(exists ? 1 : 0);
}

enum class HashPart : std::uint8_t { kFields, kValues, kBoth };

Status ReplyWholeHash(Call& call, HashPart part) {
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  ASSIGN_OR_RETURN(const std::uint64_t size, hash.Count());
  if (part == HashPart::kBoth) {
    call.reply.Map(size);
  } else {
    call.reply.Array(size);
  }
  return hash.VisitPairs([&](std::string_view field, std::string_view value) {
    if (part != HashPart::kValues) call.reply.Bytes(field);
    if (part != HashPart::kFields) call.reply.Bytes(value);
    return !call.reply.overflowed();
  });
}

Status HKeys(Call& call) { return ReplyWholeHash(call, HashPart::kFields); }
Status HVals(Call& call) { return ReplyWholeHash(call, HashPart::kValues); }
Status HGetAll(Call& call) { return ReplyWholeHash(call, HashPart::kBoth); }

Status HIncrBy(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t step, call.Integer(3));
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  std::string old = "0";
  RETURN_IF_ERROR(hash.Get(call.args[2], old));
  const std::optional<std::int64_t> number = protocol::ParseInteger(old);
  if (!number) return InvalidArgument("hash value is not an integer");
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*number, step, &sum))
    return InvalidArgument("increment or decrement would overflow");
  RETURN_IF_ERROR(hash.Put(call.args[2], std::to_string(sum), Hash::kKeepTtl));
  RETURN_IF_ERROR(SaveHash(call, hash, {"hincrby"}));
  return call.ReplyInteger(sum);
}

Status HIncrByFloat(Call& call) {
  const std::optional<long double> step = protocol::ParseFloat(call.args[3]);
  if (!step) return InvalidArgument("value is not a valid float");
  if (!std::isfinite(*step)) return InvalidArgument("value is NaN or Infinity");
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  std::string old = "0";
  RETURN_IF_ERROR(hash.Get(call.args[2], old));
  const std::optional<long double> number = protocol::ParseFloat(old);
  if (!number) return InvalidArgument("hash value is not a float");
  if (!std::isfinite(*number + *step))
    return InvalidArgument("increment would produce NaN or Infinity");
  const std::string sum = protocol::FormatFloat(*number + *step);
  RETURN_IF_ERROR(hash.Put(call.args[2], sum, Hash::kKeepTtl));
  call.reply.Bytes(sum);
  return SaveHash(call, hash, {"hincrbyfloat"});
}

Status HRandField(Call& call) {
  if (call.args.size() == 2) {
    ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
    return ReplyRandomName(call, hash);
  }
  ASSIGN_OR_RETURN(const std::int64_t count, ParseSignedCount(call, 2));
  const bool with_values = call.Is(3, "withvalues");
  if (call.args.size() != (with_values ? 4 : 3)) return SyntaxError();
  if (with_values && (count < -INT64_MAX / 2 || count > INT64_MAX / 2))
    return InvalidArgument("value is out of range");
  ASSIGN_OR_RETURN(Hash && hash, OpenHash(call));
  return ReplySample(call, hash, count,
                     with_values ? MemberReply::kNamesAndValues : MemberReply::kNames);
}

Status HScan(Call& call) { return ScanMemberTable(call, types::Type::kHash); }

}  // namespace

std::span<const CommandRow> HashCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "hset", .arity = -4, .route = kWrite, .keys = kOneKey, .run = HSet},
       {.syntax = "key field value [field value ...]",
        .summary = "Stores fields, and returns how many are new.",
        .cost = "O(m) for m given fields",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "hmset", .arity = -4, .route = kWrite, .keys = kOneKey, .run = HMSet},
       {.syntax = "key field value [field value ...]",
        .summary = "Stores fields.",
        .cost = "O(m) for m given fields",
        .flags = kFastWrite,
        .key_flags = kEditsValue}},
      {{.name = "hsetnx", .arity = 4, .route = kWrite, .keys = kOneKey, .run = HSetNx},
       {.syntax = "key field value",
        .summary = "Stores a field if it is absent.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "hget",
        .arity = 3,
        .route = kRead,
        .keys = kOneKey,
        .run = HGet,
        .flags = kReadsBodies},
       {.syntax = "key field",
        .summary = "Returns the value of a field.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "hmget",
        .arity = -3,
        .route = kRead,
        .keys = kOneKey,
        .run = HMGet,
        .flags = kReadsBodies},
       {.syntax = "key field [field ...]",
        .summary = "Returns the values of several fields.",
        .cost = "O(m) for m given fields",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "hdel",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = HDel,
        .flags = kRemoves},
       {.syntax = "key field [field ...]",
        .summary = "Deletes fields, and returns how many existed.",
        .cost = "O(m) for m given fields",
        .flags = kFastWrite,
        .key_flags = kDeletesValue}},
      {{.name = "hgetdel",
        .arity = -5,
        .route = kWrite,
        .keys = kOneKey,
        .run = HGetDel,
        .flags = kRemoves},
       {.syntax = "key FIELDS numfields field [field ...]",
        .summary = "Deletes fields and returns their values.",
        .cost = "O(m) for m given fields",
        .flags = kFastWrite,
        .key_flags = kTakesValue}},
      {{.name = "hlen", .arity = 2, .route = kRead, .keys = kOneKey, .run = HLen},
       {.syntax = "key",
        .summary = "Returns the number of fields.",
        .cost = "O(1), or O(log n) while expired fields are still stored",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "hstrlen",
        .arity = 3,
        .route = kRead,
        .keys = kOneKey,
        .run = HStrLen,
        .flags = kReadsBodies},
       {.syntax = "key field",
        .summary = "Returns the size of a field's value in bytes.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "hexists",
        .arity = 3,
        .route = kRead,
        .keys = kOneKey,
        .run = HExists,
        .flags = kReadsBodies},
       {.syntax = "key field",
        .summary = "Returns whether a field exists.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "hkeys",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = HKeys,
        .flags = kReadsBodies},
       {.syntax = "key",
        .summary = "Returns the names of all fields.",
        .cost = "O(n)",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "hvals",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = HVals,
        .flags = kReadsBodies},
       {.syntax = "key",
        .summary = "Returns the values of all fields.",
        .cost = "O(n)",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "hgetall",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = HGetAll,
        .flags = kReadsBodies},
       {.syntax = "key",
        .summary = "Returns all fields with their values.",
        .cost = "O(n)",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "hincrby", .arity = 4, .route = kWrite, .keys = kOneKey, .run = HIncrBy},
       {.syntax = "key field increment",
        .summary = "Adds a number to the integer in a field.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "hincrbyfloat", .arity = 4, .route = kWrite, .keys = kOneKey, .run = HIncrByFloat},
       {.syntax = "key field increment",
        .summary = "Adds a number to the floating-point value in a field.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kExchangesValue}},
      {{.name = "hrandfield",
        .arity = -2,
        .route = kRead,
        .keys = kOneKey,
        .run = HRandField,
        .flags = kReadsBodies},
       {.syntax = "key [count [WITHVALUES]]",
        .summary = "Returns random fields.",
        .cost = "O(m) for m returned fields",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "hscan",
        .arity = -3,
        .route = kRead,
        .keys = kOneKey,
        .run = HScan,
        .flags = kReadsBodies},
       {.syntax = "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
        .summary = "Returns one page of fields and the next cursor.",
        .cost = "O(m) for a COUNT of m",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
