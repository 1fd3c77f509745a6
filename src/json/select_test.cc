#include "json/select.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "json/json_test_util.h"
#include "json/value.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::json::select_test {
namespace {

using testing::HasSubstr;
using Nodes = std::vector<const Tree*>;

// Returns the matches as an array, or the error.
std::string Selected(std::string_view text, std::string_view document, LimitedMeter& meter) {
  const Result<Path> path = Path::Parse(text, meter);
  if (!path.ok()) return path.error().message();
  const Result<std::vector<Match>> matches = Select(*path, document, meter);
  if (!matches.ok()) return matches.error().message();
  std::string array = "[";
  for (const Match& match : *matches) array.append(array.size() > 1 ? "," : "").append(match.value);
  return array + "]";
}

std::string Selected(std::string_view text, std::string_view document) {
  LimitedMeter meter;
  return Selected(text, document, meter);
}

// Draws the parts of a path, each as its text and as a function that evaluates it on a tree.
class PathModel {
 public:
  template <typename Value>
  struct Part {
    std::string text;
    std::function<Value(const Tree&)> of;
  };

  PathModel(Random& random, const Tree& root) : random_(random), root_(root) {}

  Part<Nodes> Steps(std::uint64_t count, int nesting) {
    if (count == 0) return {"", [](const Tree& at) { return Nodes{&at}; }};
    const Part<Nodes> first = OneStep(nesting);
    const Part<Nodes> rest = Steps(count - 1, nesting);
    return {first.text + rest.text, [=](const Tree& at) {
              Nodes found;
              for (const Tree* node : first.of(at)) Append(found, rest.of(*node));
              return found;
            }};
  }

  std::uint64_t visits = 0;  // the items that wildcards, filters and ".." have visited

 private:
  static void Append(Nodes& to, const Nodes& more) {
    to.insert(to.end(), more.begin(), more.end());
  }

  Nodes Children(const Tree& at) {
    Nodes children;
    if (!at.is_structured()) return children;
    for (const Tree& child : at) children.push_back(&child);
    visits += children.size();
    return children;
  }

  Nodes Descend(const Part<Nodes>& step, const Tree& at) {
    Nodes found = step.of(at);
    for (const Tree* child : Children(at)) {
      if (child->is_structured()) Append(found, Descend(step, *child));
    }
    return found;
  }

  Part<Nodes> OneStep(int nesting) {
    Part<Nodes> step = OneSelector(nesting);
    if (random_.OneIn(4)) {
      const Part<Nodes> second = OneSelector(nesting);
      step = {step.text + " , " + second.text, [=](const Tree& at) {
                Nodes found = step.of(at);
                Append(found, second.of(at));
                return found;
              }};
    }
    const bool is_bare = step.text == "*" || step.text == R"("a")";
    step.text = !is_bare ? "[" + step.text + "]" : step.text == "*" ? "*" : "a";
    if (!random_.OneIn(3)) return {(is_bare ? "." : "") + step.text, step.of};
    return {".." + step.text, [this, step](const Tree& at) { return Descend(step, at); }};
  }

  Part<Nodes> OneSelector(int nesting) {
    switch (random_.Uniform(nesting == 0 ? 3 : 5)) {
      case 0:
        return {"*", [this](const Tree& at) { return Children(at); }};
      case 1: {
        const std::string text = RandomString(random_);
        return {text, [name = Tree::parse(text).get<std::string>()](const Tree& at) {
                  return at.contains(name) ? Nodes{&at.at(name)} : Nodes{};
                }};
      }
      case 2:
        return Positions();
      default:
        const Part<bool> test = Filter(nesting - 1);
        return {"?(" + test.text + ")", [this, test](const Tree& at) {
                  Nodes found = Children(at);
                  std::erase_if(found, [&](const Tree* node) { return !test.of(*node); });
                  return found;
                }};
    }
  }

  Part<Nodes> Positions() {
    const int first = static_cast<int>(random_.Uniform(9)) - 4;
    const int end = static_cast<int>(random_.Uniform(9)) - 4;
    const int stride = static_cast<int>(random_.Uniform(3));  // It is 0 for an index.
    return {stride == 0 ? std::to_string(first) : fmt::format("{}:{}:{}", first, end, stride),
            [=](const Tree& at) {
              Nodes found;
              const int size = at.is_array() ? static_cast<int>(at.size()) : 0;
              const int from = first < 0 ? first + size : first;
              const int to = stride == 0 ? from + 1 : end < 0 ? end + size : end;
              for (int i = std::max(from, 0); i < std::min(to, size); i += std::max(stride, 1))
                found.push_back(&at.at(static_cast<std::size_t>(i)));
              return found;
            }};
  }

  Part<Nodes> Query(int nesting) {
    const Part<Nodes> steps = Steps(random_.Uniform(2), nesting);
    if (!random_.OneIn(4)) return {"@" + steps.text, steps.of};
    return {"$" + steps.text,
            [this, steps, known = std::make_shared<std::optional<Nodes>>()](const Tree&) {
              if (!*known) *known = steps.of(root_);
              return **known;
            }};
  }

  Part<Nodes> Operand(int nesting) {
    if (random_.OneIn(2)) return Query(nesting);
    const std::string text = RandomScalar(random_);
    return {text, [value = Tree::parse(text)](const Tree& /*at*/) { return Nodes{&value}; }};
  }

  Part<bool> Filter(int nesting) {
    if (random_.OneIn(5)) {
      const Part<Nodes> query = Query(nesting);
      return {query.text, [=](const Tree& at) { return !query.of(at).empty(); }};
    }
    if (nesting == 0 || random_.OneIn(2)) return Comparison(nesting);
    const Part<bool> a = Filter(nesting - 1);
    const Part<bool> b = Filter(nesting - 1);
    const Part<bool> c = Filter(nesting - 1);
    return {fmt::format("({} || {}&&!({}))", a.text, b.text, c.text),
            [=](const Tree& at) { return a.of(at) || (b.of(at) && !c.of(at)); }};
  }

  Part<bool> Comparison(int nesting) {
    const Part<Nodes> left = Query(nesting);
    const Part<Nodes> right = Operand(nesting);
    const std::string op = OneOf(random_, {"==", "!=", "<", "<=", ">", ">="});
    return {left.text + op + right.text, [=](const Tree& at) {
              bool holds = false;
              for (const Tree* a : left.of(at)) {
                if (holds) break;
                for (const Tree* b : right.of(at))
                  holds = holds || Holds(*a, op == "!=" ? "==" : op, *b);
              }
              return holds != (op == "!=");
            }};
  }

  static bool Holds(const Tree& a, const std::string& op, const Tree& b) {
    if (op.ends_with('=') && AreSame(a, b)) return true;
    if (!(a.is_number() && b.is_number()) && !(a.is_string() && b.is_string())) return false;
    return (op[0] == '<' && a < b) || (op[0] == '>' && b < a);
  }

  // Unlike Tree, nlohmann::json ignores the order of members.
  static bool AreSame(const Tree& a, const Tree& b) {
    return nlohmann::json::parse(a.dump()) == nlohmann::json::parse(b.dump());
  }

  Random& random_;
  const Tree& root_;
};

TEST(JsonSelectTest, BothSyntaxesSelectWhatATreeDoesAndPayForEachVisit) {
  for (CampaignSeeds seeds(80); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    const Tree tree = Tree::parse(RandomText(random, 3));
    const std::string document = tree.dump();
    for (int i = 0; i < 10; ++i) {
      PathModel model(random, tree);
      const auto steps = model.Steps(1 + random.Uniform(3), 2);
      SCOPED_TRACE(testing::Message() << '$' << steps.text << " in " << document);
      Tree wanted = Tree::array();
      for (const Tree* node : steps.of(tree)) wanted.push_back(*node);
      LimitedMeter meter;
      ASSERT_EQ(Selected("$" + steps.text, document, meter), wanted.dump());
      ASSERT_GE(meter.spent, kValueWork * model.visits + wanted.dump().size());
      ASSERT_EQ(Selected(steps.text, document), wanted.dump());
      ASSERT_EQ(Selected(AsJsonPath(steps.text), document), wanted.dump());
      LimitedMeter short_of_work(random.Uniform(meter.spent));
      ASSERT_EQ(Selected("$" + steps.text, document, short_of_work), "too much work");
    }
  }
}

TEST(JsonSelectTest, TheFormsInTheManualOfRedisWork) {
  constexpr std::string_view kShop =
      R"({"max":20,"shop":{"tea":[{"id":1,"price":8,"tin":{"metal":"zinc"}},{"id":2,"price":30}],)"
      R"("cups":[{"id":3,"price":12,"tin":{"metal":"zinc"}}]},"$a_1":[0,1,2,3],"x: 'y'":true})";
  const std::pair<const char*, const char*> cases[] = {
      {"$.shop.tea[*].id", "[1,2]"},
      {R"($.shop["tea"][*].id)", "[1,2]"},
      {"$..id", "[1,2,3]"},
      {"$..tea[0:1].id", "[1]"},
      {"$..[*].price", "[8,30,12]"},
      {"$..tea[?(@.price < 40 && @.id > 1)].id", "[2]"},
      {"$..[?(@.tin.metal == 'zinc')].id", "[1,3]"},
      {"$.shop.*[?(@.price<$.max)].price", "[8,12]"},
      {"$.shop[?(@[1])][0].id", "[1]"},
      {R"($['x: \'y\''])", "[true]"},
      {".shop.cups[-1].id", "[3]"},
      {R"(shop["cups"][0].id)", "[3]"},
      {R"(['shop']["cups"].[0].id)", "[3]"},
      {"$a_1[2:]", "[2,3]"},
      {"$a_1[:3:2]", "[0,2]"},
      {"$a_1[:]", "[0,1,2,3]"},
      {"$a_1[-99999999999999999999:99999999999999999999:99999999999999999999]", "[0]"},
      {"MAX", "[]"},
  };
  for (const auto& [path, wanted] : cases) EXPECT_EQ(Selected(path, kShop), wanted) << path;
  EXPECT_EQ(Selected(".", "1"), "[1]");
  EXPECT_EQ(Selected("$", "1"), "[1]");
}

TEST(JsonSelectTest, ComparisonsIgnoreTheOrderOfMembersAndKeepAllDigitsOfIntegers) {
  EXPECT_EQ(Selected("$[?(@==$[0])].a", R"([{"a":1,"b":[2]},{"b":[2.0],"a":1e0},{"a":1,"b":[]}])"),
            "[1,1e0]");
  EXPECT_EQ(Selected("$[?(@>9007199254740992)]", "[9007199254740992,9007199254740993]"),
            "[9007199254740993]");
}

TEST(JsonSelectTest, AComparisonHoldsIfAnyValueFitsAndAScalarHasNoItems) {
  constexpr std::string_view kFiles = R"([{"n":1,"is":["a"]},{"n":2,"is":["a","b"]},{"n":3}])";
  EXPECT_EQ(Selected("$[?(@.is[*]=='a')].n", kFiles), "[1,2]");
  EXPECT_EQ(Selected("$[?(@.is[*]!='a')].n", kFiles), "[3]");
  EXPECT_EQ(Selected("$[?(@.n<$[*].n)].n", kFiles), "[1,2]");
  EXPECT_EQ(Selected("$[*].n[?(@==1)]", kFiles), "[]");
}

TEST(JsonSelectTest, AnOperandFromTheRootIsReadOnce) {
  const auto work = [](std::size_t items) {
    const std::string document = R"({"items":[)" + Repeated("7,", items) + R"(0],"cheap":1})";
    LimitedMeter meter;
    EXPECT_EQ(Selected("$.items[?(@<$.cheap)]", document, meter), "[0]");
    return meter.spent;
  };
  EXPECT_LT(work(10'000), 11 * work(1000));
}

TEST(JsonSelectTest, AMalformedOrUnsupportedPathIsRefusedWithItsCause) {
  const std::pair<std::string, const char*> cases[] = {
      {"", "position 1: expected a name"},
      {"$.a b", "position 4: expected '.' or '['"},
      {"$..", "expected a name"},
      {"$[0", "expected ',' or ']'"},
      {"$['a", "no closing quote"},
      {R"($['\x'])", "invalid escape"},
      {"$[::0]", "must be positive"},
      {"$.\xff", "not valid UTF-8"},
      {"$[?(1)]", "expected a comparison"},
      {"$[?(@.a =~ 'b')]", "regular expressions"},
      {"$.a.length()", "functions"},
      {"$[?(length(@)>1)]", "functions"},
      {"$" + Repeated(".a", kPathPartsMax + 1), "1024 selectors"},
      {"$" + Repeated("[?@", 10'000), "16 levels"},
      {"$[?" + Repeated("(", 10'000), "16 levels"},
      {"$[?" + Repeated("!", 10'000), "16 levels"},
  };
  for (const auto& [path, error] : cases) EXPECT_THAT(Selected(path, "1"), HasSubstr(error));
}

// Each of these paths would run for years if one of its loops did not count.
TEST(JsonSelectTest, AnExplosivePathStopsSoonAfterTheLimitOfWork) {
  constexpr std::uint64_t kLimit = 1u << 20;
  const std::string deep = Repeated("[", 60) + "0" + Repeated("]", 60);
  const std::string wide = "[" + Repeated("0,", 1000) + "0]";
  const std::pair<std::string, std::string> cases[] = {
      {"$" + Repeated("..*", 20), deep},
      {"$" + Repeated("..*", 20) + ".absent", deep},
      {"$" + Repeated("[0,0,-1]", 50) + "[1:0]", deep},
      {"$" + Repeated("[?@,?@]", 50) + ".absent", deep},
      {"$[?($[*]<$[*])]", wide},
  };
  for (const auto& [path, document] : cases) {
    LimitedMeter meter(kLimit);
    EXPECT_EQ(Selected(path, document, meter), "too much work") << path;
    EXPECT_LE(meter.spent, kLimit + 2 * document.size() + 4 * kValueWork) << path;
    EXPECT_LE(meter.held, 4 * kLimit) << path;
  }
}

TEST(JsonSelectTest, SkippedBytesCountButLaterOnesDoNot) {
  const std::string document = R"({"a":1,"b":")" + Repeated("x", 100'000) + R"(","c":2})";
  LimitedMeter meter(100'000);
  EXPECT_EQ(Selected("$.a", document, meter), "[1]");
  EXPECT_EQ(Selected("$.c", document, meter), "too much work");
}

TEST(JsonSelectTest, FiltersCannotOverflowTheStack) {
  const std::string deep = Repeated("[", kDepthMax) + "0" + Repeated("]", kDepthMax);
  const std::string to_the_bottom = "$" + Repeated("[0]", kDepthMax - 1);
  EXPECT_EQ(Selected("$..[?(@==0)]", deep), "[0]");
  EXPECT_THAT(Selected(Repeated(to_the_bottom + "[?", 7) + "@" + Repeated("]", 7), deep),
              HasSubstr("descend too deeply"));
}

}  // namespace
}  // namespace beachdb::json::select_test
