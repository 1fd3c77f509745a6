// The rows of SORT. Redis leaves the order of a set open with BY nosort, unless it is stored.
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family SortFamily() {
  const std::string source = " <list>|<set>|<zset>|numbers";
  const std::string options = " ASC|DESC? LIMIT,<rank>,<signed-count>?";
  const std::string get = " GET,#|GET,*|GET,weight*|GET,h*->a|GET,#,GET,weight*|GET,none?";
  Family family;
  family.rows = {
      {"RPUSH numbers 1|2|3 2|10|-7 1.5|1e1|01?"},
      {"MSET weight1 <rank> weight2 <rank> weight10 <rank> weighta <rank>"},
      {"SORT numbers" + options + get + " STORE,<list>?"},
      {"SORT" + source + " ALPHA|BY,weight*" + options + get + " STORE,<list>?"},
      // This row reads arbitrary values as numbers. Redis 7.0 takes an empty one for 0.
      Since(kRedis88, {"SORT" + source + " BY,h*->a?" + options + get + " STORE,<list>?"}),
      {"SORT <list>|<zset>|numbers BY nosort" + options + get + " STORE <list>"},
      Matching(Match::kAnyOrder, {"SORT" + source + " BY nosort" + get}),
      {"SORT_RO" + source + " ALPHA|BY,weight*|ALPHA,STORE,a" + options + get},
      Since(kRedis88, {"SORT_RO" + source + options + get}),
  };
  family.rights = {{"SORT <r> ALPHA STORE <w>"}, {"SORT_RO <r> ALPHA"}};
  return family;
}

}  // namespace beachdb::server_model
