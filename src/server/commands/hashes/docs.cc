// Describes the commands of hashes.
#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandDoc> HashDocs() {
  // clang-format off
static constexpr CommandDoc kDocs[] = {
    {"hset", "hash", kFastWrite, "Stores fields, and returns how many are new.", kEditsValue, {}, "O(m) for m given fields"},
    {"hmset", "hash", kFastWrite, "Stores fields.", kEditsValue, {}, "O(m) for m given fields"},
    {"hsetnx", "hash", kFastWrite, "Stores a field if it is absent.", "RW insert", {}, "O(1)"},
    {"hget", "hash", kFastRead, "Returns the value of a field.", kReadsValue, {}, "O(1)"},
    {"hmget", "hash", kFastRead, "Returns the values of several fields.", kReadsValue, {}, "O(m) for m given fields"},
    {"hdel", "hash", kFastWrite, "Deletes fields, and returns how many existed.", "RW delete", {}, "O(m) for m given fields"},
    {"hgetdel", "hash", kFastWrite, "Deletes fields and returns their values.", kTakesValue, {}, "O(m) for m given fields"},
    {"hlen", "hash", kFastRead, "Returns the number of fields.", kInspectsKey, {}, "O(1), or O(log n) while expired fields are still stored"},
    {"hstrlen", "hash", kFastRead, "Returns the size of a field's value in bytes.", kInspectsKey, {}, "O(1)"},
    {"hexists", "hash", kFastRead, "Returns whether a field exists.", kInspectsKey, {}, "O(1)"},
    {"hkeys", "hash", kDocReads, "Returns the names of all fields.", kReadsValue, {}, "O(n)"},
    {"hvals", "hash", kDocReads, "Returns the values of all fields.", kReadsValue, {}, "O(n)"},
    {"hgetall", "hash", kDocReads, "Returns all fields with their values.", kReadsValue, {}, "O(n)"},
    {"hincrby", "hash", kFastWrite, "Adds a number to the integer in a field.", kExchangesValue, {}, "O(1)"},
    {"hincrbyfloat", "hash", kFastWrite, "Adds a number to the floating-point value in a field.", kExchangesValue, {}, "O(1)"},
    {"hrandfield", "hash", kDocReads, "Returns random fields.", kReadsValue, {}, "O(m) for m returned fields"},
    {"hscan", "hash", kDocReads, "Returns one page of fields and the next cursor.", kReadsValue, {}, "O(m) for a COUNT of m"},
    {"hexpire", "hash", kFastWrite, "Sets the TTLs of fields in seconds.", kEditsValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
    {"hpexpire", "hash", kFastWrite, "Sets the TTLs of fields in milliseconds.", kEditsValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
    {"hexpireat", "hash", kFastWrite, "Sets the expiry times of fields in Unix seconds.", kEditsValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
    {"hpexpireat", "hash", kFastWrite, "Sets the expiry times of fields in Unix milliseconds.", kEditsValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
    {"httl", "hash", kFastRead, "Returns the remaining TTLs of fields in seconds.", kReadsValue, {}, "O(m) for m given fields"},
    {"hpttl", "hash", kFastRead, "Returns the remaining TTLs of fields in milliseconds.", kReadsValue, {}, "O(m) for m given fields"},
    {"hexpiretime", "hash", kFastRead, "Returns the expiry times of fields in Unix seconds.", kReadsValue, {}, "O(m) for m given fields"},
    {"hpexpiretime", "hash", kFastRead, "Returns the expiry times of fields in Unix milliseconds.", kReadsValue, {}, "O(m) for m given fields"},
    {"hpersist", "hash", kFastWrite, "Removes the TTLs of fields.", kEditsValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
    {"hgetex", "hash", kFastWrite, "Returns the values of fields, and can set or remove their TTLs.", kExchangesValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
    {"hsetex", "hash", kFastWrite, "Stores fields, with a TTL or under a condition.", kEditsValue, {}, "O(m log t) for m given fields and t distinct expiry times in the hash"},
};
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
