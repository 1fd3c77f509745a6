// The rows of the Bloom filters. The model's Redis has no modules, so only commands that leave the
// keys alone can run here. tests/server/simulated/commands/bloom.txt has the replies of the others.
#include <limits>

#include "tests/server/model/rows.h"

namespace beachdb::server_model {

Family BloomFamily() {
  using enum Row::Oracle;
  Family family;
  family.rows = {{"BF.CARD no-filter", kPattern, ":0"}};
  for (const char* name : {"BF.RESERVE", "BF.ADD", "BF.MADD", "BF.INSERT", "BF.EXISTS",
                           "BF.MEXISTS", "BF.INFO", "BF.DEBUG", "BF.SCANDUMP", "BF.LOADCHUNK"})
    family.rows.push_back(Since(std::numeric_limits<int>::max(), {name}));
  family.rights = {
      {"BF.RESERVE <w> 0.01 100"},
      {"BF.ADD <w> a"},
      {"BF.MADD <w> a b"},
      {"BF.INSERT <w> ITEMS a"},
      {"BF.EXISTS <r> a"},
      {"BF.MEXISTS <r> a b"},
      {"BF.CARD <r>"},
      {"BF.INFO <r>"},
      {"BF.DEBUG <r>"},
      {"BF.SCANDUMP <r> 0"},
      {"BF.LOADCHUNK <w> 1 x"},
  };
  return family;
}

}  // namespace beachdb::server_model
