#include "tests/server_model/rows.h"

#include "protocol/words.h"

namespace beachdb::server_model {
namespace {

using enum Row::Oracle;

constexpr const char* kTimeLeft = R"(local at = call('PEXPIRETIME', A[2])
  if at < 0 then return at elseif A[1] == 'PTTL' then return at - now end
  return math.floor((at - now + 500) / 1000))";
constexpr const char* kSetIf = R"(local old = call('GET', A[2])
  local holds = (old == A[5]) == (A[4] == 'IFEQ')
  local reply = holds and call('SET', A[2], A[3], unpack(A, 6))
  if A[6] == 'GET' then return old end return reply)";
constexpr const char* kDeleteIf = R"(
  if A[3] and (call('GET', A[2]) == A[#A]) == (#A == 4 and A[3] == 'IFNE') then return 0 end
  return call('DEL', A[2]))";
constexpr const char* kSetPairs = R"(local rest = 3 + 2 * A[2]
  if A[rest] == 'NX' or A[rest] == 'XX' then
    for i = 3, rest - 1, 2 do
      if (call('EXISTS', A[i]) == 1) == (A[rest] == 'NX') then return 0 end end end
  local times = (A[rest] == 'NX' or A[rest] == 'XX') and rest + 1 or rest
  for i = 3, rest - 1, 2 do call('SET', A[i], A[i + 1], unpack(A, times)) end return 1)";
constexpr const char* kRange = R"(local pairs = {}
  for i, key in ipairs(range()) do pairs[i] = {key, call('GET', key)} end return pairs)";
constexpr const char* kDeleteRange = R"(
  if A[2] == '' and A[3] == '' and (A[5] or '') == '' then return {err = 'ERR no bounds'} end
  for _, key in ipairs(range()) do call('DEL', key) end return {ok = 'OK'})";
// The arguments are those that Generator::Fill gives to Redis for <batch>.
constexpr const char* kBatch = R"(
  if (A[2] == 'absent' and call('EXISTS', A[3]) == 1) or
     (A[2] == 'equal' and call('GET', A[3]) ~= A[4]) then return {err = 'CONFLICT x'} end
  call('SET', A[5], A[6]) call('DEL', A[7]) call('SET', A[8], A[9], 'PXAT', A[10])
  return {ok = 'OK'})";
constexpr const char* kSorted = "local r = call(unpack(A)) table.sort(r) return r";
constexpr const char* kOk = R"(\+OK)";

}  // namespace

std::string Row::command() const { return protocol::Lower(form.substr(0, form.find(' '))); }

const std::vector<Row>& AllRows() {
  static const std::vector<Row> kRows = {
      // Strings.
      {"GET <key>"},
      {"MGET <key> <key>? <keys>?"},
      {"SET <key> <value>"},
      {"SET <key> <value> <ttl>"},
      {"SET <key> <value> NX|XX? GET? <ttl>|KEEPTTL?"},
      {"SET <key> <value> NX,XX|EX,<bad-time>|PX,0|EX|KEEPTTL,EX,1|EX,1,PX,1|EX,1,KEEPTTL"},
      {"SET <key> <value> IFEQ|IFNE <value> GET? <ttl>|KEEPTTL?", kScript, kSetIf},
      {"SETNX <key> <value>"},
      {"SETEX <key> <seconds> <value>", kScript, "return call('SET', A[2], A[4], 'PXAT', A[3])"},
      {"PSETEX <key> <ms> <value>", kScript, "return call('SET', A[2], A[4], 'PXAT', A[3])"},
      {"SETEX <key> <bad-time> <value>"},
      {"GETSET <key> <value>"},
      {"GETDEL <key>"},
      {"GETEX <key> <ttl>|PERSIST?"},
      {"MSET <key> <value> <key>,<value>? <pairs>?"},
      {"MSETNX <key> <value> <key>,<value>?"},
      {"MSETEX 1,<key>,<value>|2,<key>,<value>,<key>,<value> NX|XX? <ttl>|KEEPTTL?", kScript,
       kSetPairs},
      {"DELEX <key> IFEQ,<value>|IFNE,<value>?", kScript, kDeleteIf},
      {"DELIFEQ <key> <value>", kScript, kDeleteIf},
      {"INCR <key>"},
      {"DECR <key>"},
      {"INCRBY <key> <integer>"},
      {"DECRBY <key> <integer>"},
      {"INCRBYFLOAT <key> <integer>|0.5|-1.25|1e3|-0.0|1e-18|inf|nan"},
      {"STRLEN <key>"},
      {"APPEND <key> <value>"},
      {"GETRANGE <key> <index> <index>"},
      {"SUBSTR <key> <index> <index>"},
      {"SETRANGE <key> <index> <value>"},
      {"GETBIT <key> <index>|4294967295|4294967296"},
      {"SETBIT <key> <index>|4294967296 0|1|1|2"},
      {"BITCOUNT <key> <index>,<index>|<index>,<index>,BIT|<index>,<index>,BYTE?"},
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
      {"DBSIZE", kScript, "return #call('KEYS', '*')"},
      {"BEACH.RANGE <bound> <bound> PREFIX,<bound>? REV? LIMIT,1|LIMIT,3?", kScript, kRange},
      {"BEACH.COUNT <bound> <bound> PREFIX,<bound>? LIMIT,2?", kScript, "return #range()"},
      {"BEACH.DELRANGE <bound> <bound> PREFIX,<bound>?", kScript, kDeleteRange},
      {"BEACH.WRITE <batch>", kScript, kBatch},
      {"DUMP", kScenario},
      {"RANDOMKEY", kScenario},
      {"SCAN", kScenario},
      {"BEACH.OPEN", kScenario},
      {"BEACH.NEXT", kScenario},
      {"BEACH.CLOSE", kScenario},
      // Transactions and messages.
      {"MULTI", kScenario},
      {"EXEC", kScenario},
      {"DISCARD", kScenario},
      {"WATCH", kScenario},
      {"UNWATCH"},
      {"PUBLISH <channel> <value>"},
      {"PUBSUB NUMPAT|NUMSUB,<channel>,<channel>"},
      {"PUBSUB CHANNELS <pattern>?", kScript, kSorted},
      {"SUBSCRIBE", kScenario},
      {"PSUBSCRIBE", kScenario},
      {"UNSUBSCRIBE", kScenario},
      {"PUNSUBSCRIBE", kScenario},
      // The connection.
      {"PING <value>?"},
      {"ECHO <value>"},
      {"SELECT <db>"},
      {"CLIENT GETNAME|SETNAME,conch|SETNAME,whelk"},
      {"AUTH default any"},
      {"HELLO", kScenario},
      {"RESET", kScenario},
      {"QUIT", kScenario},
      {"BEACH.DURABILITY SYNC|BUFFERED", kPattern, kOk},
      {"BEACH.DEADLINE 0|600000", kPattern, kOk},
      // The server.
      {"INFO server", kPattern, "\".*redis_version:7.2.4.*"},
      {"COMMAND GETKEYS MSET,a,1,b,2|GET,a|RENAME,a,b|DEL,a,b,c"},
      {"CONFIG GET databases"},
      {"TIME", kPattern, R"(\["[0-9]+" "[0-9]{1,6}"\])"},
      {"SLOWLOG LEN", kPattern, ":[0-9]+"},
      {"LATENCY RESET", kPattern, ":[01]"},
      {"SAVE", kPattern, kOk},
      {"BGSAVE", kPattern, R"(\+Background saving started)"},
      {"LASTSAVE", kPattern, ":[0-9]{10}"},
      {"WAIT 0 0"},
      {"WAITAOF 1 0 0", kPattern, R"(\[:1 :0\])"},
      {"ROLE", kPattern, R"(\["master" :0 \[\]\])"},
      {"READONLY", kPattern, kOk},
      {"READWRITE", kPattern, kOk},
      {"FUNCTION LIST|FLUSH"},
      {"SHUTDOWN", kScenario},
      {"CLUSTER SLOTS|SHARDS|NODES|INFO|MYID|KEYSLOT,a", kPattern, "-ERR.*"},
      {"ASKING", kPattern, "-ERR.*"},
      {"BEACH.CLUSTER STATUS|COMPARE", kPattern, "-ERR.*"},
      // The engine.
      {"BEACH.EXPLAIN JSON? GET,<key>|RANGE,a,z", kPattern, "\".+\""},
      {"BEACH.HISTORY <key>", kPattern, R"(\[.*\])"},
      {"BEACH.STATS JSON?", kPattern, "\".+\""},
      {"BEACH.FILES", kPattern, R"(\[.*"CURRENT".*\])"},
      {"BEACH.FLUSH", kPattern, kOk},
      {"BEACH.COMPACT a,b?", kPattern, kOk},
      {"BEACH.VERIFY DEEP?", kPattern, R"(.*"problems" \[\].)"},
      {"BEACH.CHECKPOINT <path>", kPattern, kOk},
      {"BEACH.BACKUP <path>", kPattern, R"(".*\{.+\}")"},
  };
  return kRows;
}

}  // namespace beachdb::server_model
