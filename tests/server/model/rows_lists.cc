// The rows of the commands for lists.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family ListFamily() {
  Family family;
  family.rows = {
      {"LPUSH <list> <member>|<members>"},
      {"RPUSH <list> <member>|<members>"},
      {"LPUSH <list> <members>"},
      {"RPUSH <list> <members>"},
      {"LPUSHX <list> <member> <member>?"},
      {"RPUSHX <list> <member> <member>?"},
      {"LPOP <list> <count>?"},
      {"RPOP <list> <count>?"},
      {"LLEN <list>"},
      {"LINDEX <list> <rank>"},
      {"LSET <list> <rank> <member>"},
      {"LRANGE <list> <rank> <rank>"},
      {"LTRIM <list> 0|1|2|<rank> -1|-2|-3|<rank>"},
      {"LINSERT <list> BEFORE|AFTER <member> <member>"},
      {"LINSERT <list> BEFORE|AFTER|other a|b <member>"},
      {"LREM <list> 0|1|2|-1|-2|<rank> a|<member>"},
      {"LPOS <list> <member> RANK,1|RANK,2|RANK,-1|RANK,-3|RANK,0? COUNT,<count>? MAXLEN,<count>?"},
      {"LMOVE <list> <list> LEFT|RIGHT LEFT|RIGHT"},
      {"RPOPLPUSH <list> <list>"},
      {"LMPOP 1,<list>|2,<list>,<list>|0,<list> LEFT|RIGHT COUNT,<count>?"},
      {"BLPOP <list> <list>? <timeout>"},
      {"BRPOP <list> <list>? <timeout>"},
      {"BLMOVE <list> <list> LEFT|RIGHT LEFT|RIGHT <timeout>"},
      {"BRPOPLPUSH <list> <list> <timeout>"},
      {"BLMPOP <timeout> 1,<list>|2,<list>,<list> LEFT|RIGHT COUNT,<count>?"},
  };
  family.rights = {
      {"LPUSH <w> a"},
      {"RPUSH <w> a"},
      {"LPUSHX <w> a"},
      {"RPUSHX <w> a"},
      {"LPOP <w>"},
      {"RPOP <w>"},
      {"LLEN <r>"},
      {"LINDEX <r> 0"},
      {"LSET <w> 0 a"},
      {"LRANGE <r> 0 -1"},
      {"LTRIM <w> 0 0"},
      {"LINSERT <w> BEFORE a b"},
      {"LREM <w> 0 a"},
      {"LPOS <r> a"},
      {"LMOVE <w> <w> LEFT RIGHT"},
      {"RPOPLPUSH <w> <w>"},
      {"LMPOP 2 <w> <w> LEFT"},
      {"BLPOP <w> <w> 1"},
      {"BRPOP <w> <w> 1"},
      {"BLMOVE <w> <w> LEFT RIGHT 1"},
      {"BRPOPLPUSH <w> <w> 1"},
      {"BLMPOP 1 2 <w> <w> LEFT"},
  };
  family.type = {.name = "list",
                 .key = "l1",
                 .length = {"LLEN KEY"},
                 .contents = {"LRANGE KEY 0 -1"},
                 .growth = {"LPUSH|RPUSH KEY <many-members>"},
                 .waits = {{"BLPOP|BRPOP none? KEY 0"},
                           {"BLMOVE KEY KEY|moved LEFT|RIGHT LEFT|RIGHT 0"},
                           {"BLMPOP 0 2 none KEY LEFT|RIGHT COUNT,2?"}},
                 .wake = {"LPUSH|RPUSH KEY <members>"}};
  return family;
}

}  // namespace beachdb::server_model
