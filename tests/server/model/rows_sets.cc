// The rows of the commands for sets.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family SetFamily() {
  using enum Row::Oracle;
  using enum Match;
  Family family;
  family.rows = {
      {"SADD <set> <member>"},
      {"SADD <set> <members>"},
      {"SADD <set> <members> <members>"},
      {"SREM <set> <member>|<members>"},
      {"SISMEMBER <set> <member>"},
      {"SMISMEMBER <set> <members>"},
      {"SCARD <set>"},
      {"SMOVE <set> <set> <member>"},
      Matching(kAnyOrder, {"SMEMBERS <set>"}),
      Matching(kAnyOrder, {"SSCAN <set> 0 COUNT 100000 MATCH,<pattern>|MATCH,m1*?"}),
      Matching(kAnyOrder, {"SPOP <set> <count>?", kChoice, kRandomMembers}),
      {"SRANDMEMBER <set> <signed-count>?", kChoice, kRandomMembers},
      Matching(kAnyOrder, {"SUNION <set> <set>? <set>?"}),
      Matching(kAnyOrder, {"SINTER <set> <set>? <set>?"}),
      Matching(kAnyOrder, {"SDIFF <set> <set>? <set>?"}),
      {"SUNIONSTORE <set> <set> <set>? <set>?"},
      {"SINTERSTORE <set> <set> <set>?"},
      {"SDIFFSTORE <set> <set> <set>?"},
      {"SINTERCARD 1,<set>|2,<set>,<set>|3,<set>,<set>,<set>|0,<set> LIMIT,<count>?"},
  };
  family.rights = {
      {"SADD <w> a"},
      {"SREM <w> a"},
      {"SISMEMBER <r> a"},
      {"SMISMEMBER <r> a b"},
      {"SCARD <r>"},
      {"SMOVE <w> <w> a"},
      {"SMEMBERS <r>"},
      {"SSCAN <r> 0"},
      {"SPOP <w>"},
      {"SRANDMEMBER <r>"},
      {"SUNION <r> <r>"},
      {"SINTER <r> <r>"},
      {"SDIFF <r> <r>"},
      {"SUNIONSTORE <w> w:key <r>"},
      {"SINTERSTORE <w> <r> w:key"},
      {"SDIFFSTORE <w> w:key <r>"},
      {"SINTERCARD 2 <r> <r>"},
  };
  family.type = {.name = "set",
                 .key = "s1",
                 .length = {"SCARD KEY"},
                 .contents = Matching(kAnyOrder, {"SMEMBERS KEY"}),
                 .scan = "SSCAN",
                 .growth = {"SADD KEY <many-members>"}};
  return family;
}

}  // namespace beachdb::server_model
