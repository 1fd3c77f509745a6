// The rows of the commands for strings.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family StringFamily() {
  using enum Row::Oracle;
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
  Family family;
  family.rows = {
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
  };
  family.rights = {
      {"GET <r>"},
      {"MGET <r> <r> <r>"},
      {"SET <w> 1"},
      {"SET <w> 1 GET"},
      {"SETNX <w> 1"},
      {"SETEX <w> 99 1"},
      {"PSETEX <w> 99999 1"},
      {"GETSET <w> 1"},
      {"GETDEL <w>"},
      {"GETEX <w> EX 99"},
      {"MSET <w> 1 <w> 2"},
      {"MSETNX <w> 1 <w> 2"},
      {"MSETEX 2 <w> 1 <w> 2 EX 99"},
      {"DELEX <w>"},
      {"DELIFEQ <w> 1"},
      {"INCR <w>"},
      {"DECR <w>"},
      {"INCRBY <w> 1"},
      {"DECRBY <w> 1"},
      {"INCRBYFLOAT <w> 1"},
      {"STRLEN <r>"},
      {"APPEND <w> 1"},
      {"GETRANGE <r> 0 -1"},
      {"SUBSTR <r> 0 -1"},
      {"SETRANGE <w> 0 1"},
      {"GETBIT <r> 0"},
      {"SETBIT <w> 0 1"},
      {"BITCOUNT <r>"},
  };
  return family;
}

}  // namespace beachdb::server_model
