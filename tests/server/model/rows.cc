#include "tests/server/model/rows.h"

#include "protocol/words.h"

namespace beachdb::server_model {
namespace {

template <typename T>
std::vector<T> OfAllFamilies(std::vector<T> Family::*part) {
  std::vector<T> all;
  for (const Family& family : AllFamilies())
    all.insert(all.end(), (family.*part).begin(), (family.*part).end());
  return all;
}

}  // namespace

std::string Row::command() const { return protocol::Lower(form.substr(0, form.find(' '))); }

const std::vector<Family>& AllFamilies() {
  static const std::vector<Family> kFamilies = {
      HashFamily(),   ListFamily(),   SetFamily(),    SortedSetFamily(), StreamFamily(),
      StringFamily(), KeyFamily(),    ServerFamily(), BitFamily(),       SortFamily(),
      GeoFamily(),    ScriptFamily(), JsonFamily(),   BloomFamily(),     SearchIndexFamily()};
  return kFamilies;
}

const std::vector<Row>& AllRows() {
  static const std::vector<Row> kRows = OfAllFamilies(&Family::rows);
  return kRows;
}

const std::vector<RightsRow>& AllRightsRows() {
  static const std::vector<RightsRow> kRows = OfAllFamilies(&Family::rights);
  return kRows;
}

}  // namespace beachdb::server_model
