// The rows of the commands that work on keys of any type, and on ranges of keys.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family KeyFamily() {
  using enum Row::Oracle;
  constexpr const char* kTimeLeft = R"(local at = call('PEXPIRETIME', A[2])
  if at < 0 then return at elseif A[1] == 'PTTL' then return at - now end
  return math.floor((at - now + 500) / 1000))";
  constexpr const char* kRange = R"(local pairs = {}
  for i, key in ipairs(range()) do
    local kind = call('TYPE', key).ok
    pairs[i] = kind == 'string' and {key, call('GET', key)} or {key, false, kind}
    if kind == 'string' and pairs[i][2]:sub(1, 4) == 'HYLL' then pairs[i][2] = {ok = 'any'} end
  end return pairs)";
  constexpr const char* kDeleteRange = R"(
  if A[2] == '' and A[3] == '' and (A[5] or '') == '' then return {err = 'ERR no bounds'} end
  for _, key in ipairs(range()) do call('DEL', key) end return {ok = 'OK'})";
  // The arguments are those that Generator::Fill gives to Redis for <batch>.
  constexpr const char* kBatch = R"(
  if (A[2] == 'absent' and call('EXISTS', A[3]) == 1) or
     (A[2] == 'equal' and redis.pcall('GET', A[3]) ~= A[4]) then return {err = 'CONFLICT x'} end
  call('SET', A[5], A[6]) call('DEL', A[7]) call('SET', A[8], A[9], 'PXAT', A[10])
  return {ok = 'OK'})";
  constexpr const char* kSorted = "local r = call(unpack(A)) table.sort(r) return r";
  Family family;
  family.rows = {
      // Expiry.
      {"EXPIRE <key> <seconds> NX|XX|GT|LT? NX|XX|GT|LT?", kRenamed, "PEXPIREAT"},
      {"PEXPIRE <key> <ms> NX|XX|GT|LT?", kRenamed, "PEXPIREAT"},
      {"EXPIREAT <key> <unix-seconds> NX|XX|GT|LT?", kRenamed, "PEXPIREAT"},
      {"PEXPIREAT <key> <unix-ms> NX|XX|GT|LT?", kRenamed, "PEXPIREAT"},
      {"EXPIRE <key> <bad-time> NX|XX|GT|LT|other?"},
      {"TTL <key>", kScript, kTimeLeft},
      {"PTTL <key>", kScript, kTimeLeft},
      {"EXPIRETIME <key>"},
      {"PEXPIRETIME <key>"},
      {"PERSIST <key>"},
      // Keys.
      {"DEL <key> <key>?"},
      {"UNLINK <key> <key>? <keys>?"},
      {"EXISTS <key> <key>? <keys>?"},
      {"TOUCH <key> <key>?"},
      {"TYPE <key>"},
      {"RENAME <key> <key>"},
      {"RENAMENX <key> <key>"},
      {"COPY <key> <key> DB,<db>? REPLACE?"},
      {"MOVE <key> <db>"},
      {"RESTORE <key> 0|-1|<ms> <dump> REPLACE? +ABSTTL"},
      {"RESTORE <key> <unix-ms> <dump> ABSTTL REPLACE?"},
      {"FLUSHDB ASYNC|SYNC|other?"},
      {"FLUSHALL ASYNC|SYNC|other?"},
      {"OBJECT REFCOUNT <key>", kScript, "return call('EXISTS', A[3]) == 1 and 1"},
      {"MEMORY USAGE <key>", kPattern, R"(:[0-9]+|\$?nil)"},
      {"KEYS <pattern>", kScript, kSorted},
      Matching(Match::kAnyOrder, {"SCAN 0 COUNT 100000 MATCH,<pattern>? TYPE,<type>?"}),
      {"DBSIZE", kScript, "return #call('KEYS', '*')"},
      {"BEACH.RANGE <bound> <bound> PREFIX,<bound>? REV? LIMIT,1|LIMIT,3?", kScript, kRange},
      {"BEACH.COUNT <bound> <bound> PREFIX,<bound>? LIMIT,2?", kScript, "return #range()"},
      {"BEACH.DELRANGE <bound> <bound> PREFIX,<bound>?", kScript, kDeleteRange},
      {"BEACH.WRITE <batch>", kScript, kBatch},
      {"DUMP", kScenario},
      {"RANDOMKEY", kScenario},
      {"BEACH.OPEN", kScenario},
      {"BEACH.NEXT", kScenario},
      {"BEACH.CLOSE", kScenario},
  };
  family.rights = {
      {"EXPIRE <w> 99"},
      {"PEXPIRE <w> 99999"},
      {"EXPIREAT <w> 1"},
      {"PEXPIREAT <w> 1"},
      {"TTL <r>"},
      {"PTTL <r>"},
      {"EXPIRETIME <r>"},
      {"PEXPIRETIME <r>"},
      {"PERSIST <w>"},

      {"DEL <w> <w>"},
      {"UNLINK <w> <w>"},
      {"EXISTS <r> <r>"},
      {"TOUCH <r> <r>"},
      {"TYPE <r>"},
      {"RENAME <w> <w>"},
      {"RENAMENX <w> <w>"},
      {"COPY <r> <w> REPLACE"},
      {"COPY <r> <w> DB 1"},
      {"MOVE <w> 1"},
      {"DUMP <r>"},
      {"RESTORE <w> 0 x"},
      {"FLUSHDB", Need::kWriteAll},
      {"FLUSHALL", Need::kWriteAll},
      {"OBJECT ENCODING <r>"},
      {"OBJECT REFCOUNT <r>"},
      {"OBJECT IDLETIME <r>"},
      {"OBJECT FREQ <r>"},
      {"MEMORY USAGE <r>"},
      {"MEMORY STATS"},
      {"KEYS *"},
      {"SCAN 0 COUNT 100"},
      {"DBSIZE", Need::kReadAll},
      {"RANDOMKEY", Need::kReadAll},

      {"BEACH.RANGE <r..>"},
      {"BEACH.RANGE r: y", Need::kReadAll},
      {"BEACH.COUNT <r..>"},
      {"BEACH.COUNT", Need::kReadAll},
      {"BEACH.DELRANGE <w..>"},
      {"BEACH.DELRANGE w: w;0", Need::kWriteAll},
      {"BEACH.OPEN <r..> REV"},
      {"BEACH.OPEN w w;", Need::kReadAll},
      {"BEACH.NEXT 1 1"},
      {"BEACH.CLOSE 1"},
      {"BEACH.WRITE <batch-put>"},
      {"BEACH.WRITE <batch-delete>"},
      {"BEACH.WRITE <batch-range>"},
      {"BEACH.WRITE <batch-absent>"},
      {"BEACH.WRITE <batch-equal>"},
  };
  return family;
}

}  // namespace beachdb::server_model
