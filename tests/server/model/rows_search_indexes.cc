// The rows of the commands that define search indexes. The model's Redis has no modules, so
// tests/server/simulated/commands/search_indexes.txt has their replies.
#include <limits>

#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family SearchIndexFamily() {
  Family family;
  for (const char* name :
       {"FT.CREATE", "FT.ALTER", "FT.DROPINDEX", "FT.INFO", "FT._LIST", "FT.ALIASADD",
        "FT.ALIASUPDATE", "FT.ALIASDEL", "FT.ALIASLIST", "FT.SEARCH", "FT.EXPLAIN", "FT.EXPLAINCLI",
        "FT.PROFILE", "FT.TAGVALS", "FT.AGGREGATE", "FT.CURSOR", "FT.HYBRID"})
    family.rows.push_back(Since(std::numeric_limits<int>::max(), {name}));
  // search_indexes_test.cc tests the rights for an index that exists.
  family.rights = {
      {"FT.CREATE created PREFIX 1 <w> SCHEMA f TAG"},
      {"FT.ALTER none SCHEMA ADD f TAG"},
      {"FT.DROPINDEX none"},
      {"FT.INFO none"},
      {"FT._LIST"},
      {"FT.ALIASADD alias none"},
      {"FT.ALIASUPDATE alias none"},
      {"FT.ALIASDEL alias"},
      {"FT.ALIASLIST none"},
      {"FT.SEARCH none *"},
      {"FT.TAGVALS none f"},
      {"FT.EXPLAIN none *"},
      {"FT.EXPLAINCLI none *"},
      {"FT.PROFILE none SEARCH QUERY *"},
      {"FT.AGGREGATE none *"},
      {"FT.CURSOR READ none 1"},
      {"FT.CURSOR DEL none 1"},
      {"FT.CURSOR HELP"},
      {"FT.HYBRID none SEARCH * VSIM @v $v"},
  };
  return family;
}

}  // namespace beachdb::server_model
