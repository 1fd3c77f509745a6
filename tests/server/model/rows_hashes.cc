// The rows of the commands for hashes.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family HashFamily() {
  using enum Row::Oracle;
  using enum Match;
  constexpr const char* kGetAndDelete = R"(local values = {}
    for i = 5, #A do values[i - 4] = call('HGET', A[2], A[i]) call('HDEL', A[2], A[i]) end
    return values)";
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
  };
  family.rights = {
      {"HSET <w> f 1"},  {"HMSET <w> f 1"},   {"HSETNX <w> f 1"},
      {"HGET <r> f"},    {"HMGET <r> f g"},   {"HDEL <w> f"},
      {"HEXISTS <r> f"}, {"HLEN <r>"},        {"HGETDEL <w> FIELDS 1 f"},
      {"HSTRLEN <r> f"}, {"HINCRBY <w> f 1"}, {"HINCRBYFLOAT <w> f 1"},
      {"HGETALL <r>"},   {"HKEYS <r>"},       {"HVALS <r>"},
      {"HSCAN <r> 0"},   {"HRANDFIELD <r>"},
  };
  family.type = {.name = "hash",
                 .key = "h1",
                 .length = {"HLEN KEY"},
                 .contents = Matching(kAnyPairOrder, {"HGETALL KEY"}),
                 .scan = "HSCAN",
                 .growth = {"HSET KEY <many-fields>"}};
  return family;
}

}  // namespace beachdb::server_model
