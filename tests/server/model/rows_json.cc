// The rows of the JSON commands. The model's Redis has no modules, so only commands that leave the
// keys alone can run here. tests/server/simulated/commands/json.txt has the replies of the others.
#include <limits>

#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family JsonFamily() {
  using enum Row::Oracle;
  Family family;
  family.rows = {{"JSON.DEL no-document", kPattern, ":0"}};
  family.rights = {
      {"JSON.SET <w> $ 1"},
      {"JSON.MSET <w> $ 1 <w> $ 2"},
      {"JSON.MERGE <w> $ 1"},
      {"JSON.GET <r> $"},
      {"JSON.MGET <r> <r> $"},
      {"JSON.DEL <w>"},
      {"JSON.FORGET <w>"},
      {"JSON.CLEAR <w>"},
      {"JSON.TYPE <r>"},
      {"JSON.TOGGLE <w> $"},
      {"JSON.NUMINCRBY <w> $ 1"},
      {"JSON.NUMMULTBY <w> $ 1"},
      {"JSON.NUMPOWBY <w> $ 1"},
      {"JSON.STRLEN <r>"},
      {"JSON.STRAPPEND <w> $ 1"},
      {"JSON.ARRLEN <r>"},
      {"JSON.ARRINDEX <r> $ 1"},
      {"JSON.ARRAPPEND <w> $ 1"},
      {"JSON.ARRINSERT <w> $ 0 1"},
      {"JSON.ARRPOP <w>"},
      {"JSON.ARRTRIM <w> $ 0 1"},
      {"JSON.OBJKEYS <r>"},
      {"JSON.OBJLEN <r>"},
      {"JSON.RESP <r>"},
      {"JSON.DEBUG MEMORY <r>"},
      {"JSON.DEBUG HELP"},
  };
  for (const RightsRow& row : family.rights)
    family.rows.push_back(Since(std::numeric_limits<int>::max(), {Row{row.form}.command()}));
  return family;
}

}  // namespace beachdb::server_model
