// The rows of the commands for hashes.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family HashFamily() {
  using enum Row::Oracle;
  using enum Match;
  constexpr const char* kGetAndDelete = R"(local values = {}
    for i = 5, #A do values[i - 4] = call('HGET', A[2], A[i]) call('HDEL', A[2], A[i]) end
    return values)";
  constexpr const char* kRemainingTimes = R"(local times = call('HPEXPIRETIME', unpack(A, 2))
    for i, at in ipairs(times) do
      if at > 0 then times[i] = math.ceil((at - now) / (A[1] == 'HTTL' and 1000 or 1)) end end
    return times)";
  const std::string fields = " FIELDS 1,<member>|4,<member>,<member>,<member>,<member>";
  const std::string condition = " NX|XX|GT|LT?";
  Family family;
  family.rows = {
      {"HSET <hash> <member> <value>"},
      {"HSET <hash> <fields>"},
      {"HSET <hash> <member> <value> <member>?"},
      {"HMSET <hash> <fields>"},
      {"HSETNX <hash> <member> <value>"},
      {"HGET <hash> <member>"},
      {"HMGET <hash> <members>"},
      {"HDEL <hash> <member>|<members>"},
      {"HGETDEL <hash> FIELDS 1,<member>|3,<member>,<member>,<member>", kScript, kGetAndDelete},
      Since(kRedis80, {"HGETDEL <hash> FIELDS 2 <member> <member>"}),
      {"HEXISTS <hash> <member>"},
      {"HLEN <hash>"},
      {"HSTRLEN <hash> <member>"},
      {"HINCRBY <hash> <member> <integer>"},
      {"HINCRBYFLOAT <hash> <member> <integer>|0.5|-1.25|1e3|inf|nan"},
      Matching(kAnyPairOrder, {"HGETALL <hash>"}),
      Matching(kAnyOrder, {"HKEYS <hash>"}),
      Matching(kAnyOrder, {"HVALS <hash>"}),
      Matching(kAnyPairOrder, {"HSCAN <hash> 0 COUNT 100000 MATCH,<pattern>|MATCH,m1*?"}),
      Since(kRedis74, Matching(kAnyOrder, {"HSCAN <hash> 0 COUNT 100000 NOVALUES"})),
      {"HSCAN <hash> x|0,COUNT,0|0,other"},
      {"HRANDFIELD <hash> <signed-count>|<signed-count>,WITHVALUES?", kChoice, kRandomMembers},
      Since(kRedis74, {"HEXPIRE <hash> <seconds>" + condition + fields, kRenamed, "HPEXPIREAT"}),
      Since(kRedis74, {"HPEXPIRE <hash> <ms>" + condition + fields, kRenamed, "HPEXPIREAT"}),
      Since(kRedis74,
            {"HEXPIREAT <hash> <unix-seconds>" + condition + fields, kRenamed, "HPEXPIREAT"}),
      Since(kRedis74, {"HPEXPIREAT <hash> <unix-ms>" + condition + fields}),
      Since(kRedis74, {"HEXPIRE <hash> <bad-time> FIELDS 0|1|2 <member>"}),
      Since(kRedis74, {"HTTL <hash>" + fields, kScript, kRemainingTimes}),
      Since(kRedis74, {"HPTTL <hash>" + fields, kScript, kRemainingTimes}),
      Since(kRedis74, {"HEXPIRETIME <hash>" + fields}),
      Since(kRedis74, {"HPEXPIRETIME <hash>" + fields}),
      Since(kRedis74, {"HPERSIST <hash>" + fields}),
      Since(kRedis80, {"HGETEX <hash> <ttl>|<ttl>|PERSIST?" + fields}),
      Since(kRedis80, {"HSETEX <hash> FNX|FXX? <ttl>|KEEPTTL? FIELDS 1 <member> <value>"}),
      Since(kRedis80, {"HSETEX <hash> <ttl> FIELDS 2 <member> <value> <member> <value>"}),
  };
  family.rights = {
      {"HSET <w> f 1"},  {"HMSET <w> f 1"},   {"HSETNX <w> f 1"},
      {"HGET <r> f"},    {"HMGET <r> f g"},   {"HDEL <w> f"},
      {"HEXISTS <r> f"}, {"HLEN <r>"},        {"HGETDEL <w> FIELDS 1 f"},
      {"HSTRLEN <r> f"}, {"HINCRBY <w> f 1"}, {"HINCRBYFLOAT <w> f 1"},
      {"HGETALL <r>"},   {"HKEYS <r>"},       {"HVALS <r>"},
      {"HSCAN <r> 0"},   {"HRANDFIELD <r>"},
  };
  family.rights.insert(family.rights.end(), {{"HEXPIRE <w> 9 FIELDS 1 f"},
                                             {"HPEXPIRE <w> 9 FIELDS 1 f"},
                                             {"HEXPIREAT <w> 9 FIELDS 1 f"},
                                             {"HPEXPIREAT <w> 9 FIELDS 1 f"},
                                             {"HTTL <r> FIELDS 1 f"},
                                             {"HPTTL <r> FIELDS 1 f"},
                                             {"HEXPIRETIME <r> FIELDS 1 f"},
                                             {"HPEXPIRETIME <r> FIELDS 1 f"},
                                             {"HPERSIST <w> FIELDS 1 f"},
                                             {"HGETEX <w> FIELDS 1 f"},
                                             {"HSETEX <w> FIELDS 1 f 1"}});
  family.type = {.name = "hash",
                 .key = "h1",
                 .length = {"HLEN KEY"},
                 .contents = Matching(kAnyPairOrder, {"HGETALL KEY"}),
                 .scan = "HSCAN",
                 .growth = {"HSET KEY <many-fields>"}};
  return family;
}

}  // namespace beachdb::server_model
