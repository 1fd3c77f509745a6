// Compares the names and aliases of indexes with a model, after random commands and restarts. There
// are few names, so that an index or an alias often takes the name of one that is gone.
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/search/vocabulary.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::search_model::catalog_test {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr const char* kNames[] = {"a", "ab", "b", "c"};

// The model of one database.
struct Catalog {
  // Returns the index that a name or an alias stands for, or an empty string.
  std::string Resolve(const std::string& name) const {
    if (indexes.contains(name)) return name;
    return aliases.contains(name) ? aliases.at(name) : "";
  }

  // Applies a command, and returns whether it must succeed.
  bool Apply(const Words& command) {
    const std::string& verb = command[0];
    const std::string& name = command[1];
    const std::string index = Resolve(name);
    if (verb == "FT.CREATE") return index.empty() && indexes.insert(name).second;
    if (verb == "FT.ALTER") return !index.empty();
    if (verb == "FT.ALIASDEL") return aliases.erase(name) == 1;
    if (verb == "FT.DROPINDEX") {
      std::erase_if(aliases, [&](const auto& alias) { return alias.second == index; });
      return indexes.erase(index) == 1;
    }
    const bool is_taken = verb == "FT.ALIASADD" ? !index.empty() : indexes.contains(name);
    if (is_taken || !indexes.contains(command[2])) return false;
    aliases[name] = command[2];
    return true;
  }

  std::set<std::string> AliasesOf(const std::string& index) const {
    std::set<std::string> names;
    for (const auto& [alias, target] : aliases) {
      if (target == index) names.insert(alias);
    }
    return names;
  }

  std::set<std::string> indexes;
  std::map<std::string, std::string> aliases;
};

std::string ListOf(const std::set<std::string>& names) {
  return names.empty() ? "[]" : fmt::format(R"(["{}"])", fmt::join(names, R"(" ")"));
}

class CatalogHistory final : public cluster_test::SimCluster {
 public:
  explicit CatalogHistory(std::uint64_t seed) : SimCluster(seed), random_(seed) {}

  void Play() {
    node(AddNode()).settings.cluster = service::kClusterOff;
    Start(0);
    for (int step = 0; step < 200 && !testing::Test::HasFailure(); ++step) {
      if (random_.OneIn(60)) Restart(0);
      RespClient client = Connect(0);
      const std::uint64_t database = random_.Uniform(catalogs_.size());
      client.Ask(fmt::format("SELECT {}", database));
      const Words command = DrawCommand(step);
      SCOPED_TRACE(fmt::format("step {} in database {}: {}", step, database, command));
      const bool succeeds = Apply(catalogs_[database], command);
      EXPECT_THAT(client.AskWords(command),
                  testing::ContainsRegex(succeeds ? "^OK" : "^-(ERR|Unknown Index|Index already)"));
      for (std::size_t i = 0; i < catalogs_.size(); ++i) {
        client.Ask(fmt::format("SELECT {}", i));
        Compare(client, catalogs_[i]);
      }
    }
  }

 private:
  Words DrawCommand(int step) {
    if (random_.OneIn(16)) return {random_.OneIn(3) ? "FLUSHALL" : "FLUSHDB"};
    const std::string form =
        OneOf(random_, {"FT.CREATE {0} SCHEMA t TAG", "FT.CREATE {0} ON JSON SCHEMA $.t TAG",
                        "FT.ALTER {0} SCHEMA ADD $.f{2} TAG", "FT.DROPINDEX {0}",
                        "FT.DROPINDEX {0} DD", "FT.ALIASADD {0} {1}", "FT.ALIASADD {0} {1}",
                        "FT.ALIASUPDATE {0} {1}", "FT.ALIASUPDATE {0} {1}", "FT.ALIASDEL {0}"});
    const char* const name = OneOf(random_, kNames);
    return PartsOf(fmt::format(fmt::runtime(form), name, OneOf(random_, kNames), step));
  }

  bool Apply(Catalog& catalog, const Words& command) {
    if (command[0] == "FLUSHALL") catalogs_ = {};
    if (command[0] == "FLUSHDB") catalog = {};
    return command[0].starts_with("FLUSH") || catalog.Apply(command);
  }

  static void Compare(RespClient& client, const Catalog& catalog) {
    EXPECT_EQ(client.Ask("FT._LIST"), ListOf(catalog.indexes));
    for (const std::string name : kNames) {
      const std::string index = catalog.Resolve(name), aliases = ListOf(catalog.AliasesOf(index));
      const std::string info = client.Ask("FT.INFO " + name);
      EXPECT_THAT(client.Ask("FT.ALIASLIST " + name), StartsWith(index == name ? aliases : "-ERR"));
      EXPECT_THAT(client.Ask("FT.SEARCH " + name + " *"),
                  StartsWith(index.empty() ? "-ERR" : "[0]"));
      if (index.empty()) {
        EXPECT_THAT(info, StartsWith("-ERR Unknown index name"));
      } else {
        EXPECT_THAT(info, StartsWith(fmt::format(R"(["index_name" "{}")", index)));
        EXPECT_THAT(info, HasSubstr(R"("aliases" )" + aliases));
      }
    }
  }

  Random random_;
  std::array<Catalog, 2> catalogs_;
};

TEST(SearchCatalogTest, NamesAndAliasesAgreeWithAModel) {
  CampaignSeeds seeds(6);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    CatalogHistory history(*seed);
    history.Run([&history] { history.Play(); });
  }
}

}  // namespace
}  // namespace beachdb::search_model::catalog_test
