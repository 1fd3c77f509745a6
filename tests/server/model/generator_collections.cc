// Generates the random arguments of the commands for collections.
#include <algorithm>
#include <iterator>
#include <map>
#include <stdexcept>
#include <string>

#include "tests/server/model/generator.h"

namespace beachdb::server_model {
namespace {

// The members m0, m1 and so on, ranks and scores are mostly below this number.
constexpr std::uint64_t kSpread = 400;

std::string NumberBelow(Random& random, std::uint64_t end) {
  return std::to_string(random.Uniform(end));
}

// No two members are equal up to a zero byte, because the order of Redis's SORT ALPHA ends there.
std::string AnyMember(Random& random) {
  static const Words kCommon = {"a", "a", "b", "ab", "", "1", "2", "-7", "10", {"z\0\xff", 3}};
  if (random.OneIn(50)) return std::string(random.OneIn(4) ? 4200 : 70, 'L');
  return random.OneIn(3) ? "m" + NumberBelow(random, kSpread) : OneOf(random, kCommon);
}

// These scores and their sums have few digits, so all versions of Redis print them alike.
std::string AnyScore(Random& random) {
  static const Words kCommon = Split("0 0 1 1 2 3 -1 1.5 -2.25 1e2 inf -inf +inf", ' ');
  return random.OneIn(3) ? NumberBelow(random, kSpread) : OneOf(random, kCommon);
}

// Returns a longitude and a latitude. They cluster around a few places, including the edges of the
// map, and have so many digits that no two distances are equal.
Words AnyPosition(Random& random) {
  constexpr double kCenters[][2] = {{13, 52}, {13, 52}, {0, 0}, {179, -70}, {-179, -70}, {60, 84}};
  const auto& center = kCenters[random.Uniform(std::size(kCenters))];
  const double spread = random.OneIn(2) ? 1 : 0.01;
  Words words;
  for (const double degrees : center) {
    const double share = static_cast<double>(random.Uniform(2'000'000)) / 1e6 - 1;
    words.push_back(std::to_string(degrees + spread * share));
  }
  return words;
}

// The placeholders that stand for one word of a list.
const std::map<std::string, Words> kWordLists = {
    {"<count>", Split("0 1 1 2 2 3 3 5 10 70 200 -1 x", ' ')},
    {"<signed-count>", Split("0 1 2 3 10 200 -1 -2 -5 -40 x", ' ')},
    {"<timeout>", Split("0.002 0.002 0.002 0.002 0.002 0.002 0.002 -1 x", ' ')},
    {"<weight>", Split("1 1 2 2 3 3 x", ' ')},
    {"<distance>", Split("0 1 20 20 300 300 2000 2000 9000 50000 -1 x", ' ')},
    {"<unit>", Split("m km km km KM mi ft yd", ' ')},
    {"<group>", Split("g1 g1 g1 g1 g2", ' ')},
    {"<consumer>", Split("c1 c1 c2 c3", ' ')},
    {"<bit-type>", Split("u1 u4 u8 u8 u13 u63 i1 i5 i8 i16 i63 i64 i64 u64", ' ')},
    {"<bit-offset>", Split("0 0 1 7 8 13 64 100 #0 #1 #3 -1", ' ')},
    {"<text>", Split("conch cockle conchshell shellconch seashells aaaa abab baba c", ' ')}};

// The first letters of the keys that each type of collection mostly uses.
const std::map<std::string, std::string> kKeyLetters = {
    {"<hash>", "h"}, {"<list>", "l"}, {"<set>", "s"}, {"<zset>", "z"}, {"<stream>", "x"}};

}  // namespace

Drawn Generator::FillForCollection(const std::string& placeholder) {
  const auto is = [&](const char* name) { return placeholder == name; };
  if (const auto list = kWordLists.find(placeholder); list != kWordLists.end())
    return ForBoth({OneOf(random, list->second)});
  if (const auto letter = kKeyLetters.find(placeholder); letter != kKeyLetters.end()) {
    if (random.OneIn(8)) return Fill("<key>");
    return ForBoth({letter->second + (random.OneIn(3) ? "2" : "1")});
  }
  if (is("<member>")) return ForBoth({AnyMember(random)});
  if (is("<score>")) return ForBoth({random.OneIn(40) ? "nan" : AnyScore(random)});
  if (is("<position>")) return ForBoth(AnyPosition(random));
  if (is("<places>")) {
    Drawn places;
    for (std::uint64_t left = 1 + random.Uniform(random.OneIn(4) ? 300 : 8); left > 0; --left) {
      Append(places, ForBoth(AnyPosition(random)));
      Append(places, ForBoth({AnyMember(random)}));
    }
    return places;
  }
  if (is("<rank>")) {
    const std::string sign = random.OneIn(2) ? "-" : "";
    return ForBoth(
        {std::to_string(std::stol(sign + NumberBelow(random, random.OneIn(3) ? kSpread : 6)))});
  }
  if (is("<score-bound>")) {
    if (random.OneIn(40)) return ForBoth({"x"});
    const std::string sign = random.OneIn(3) ? "(" : "";
    return ForBoth({sign + AnyScore(random)});
  }
  if (is("<lex-bound>")) {
    const std::string sign = OneOf(random, {"[", "[", "[", "(", "(", "(", "-", "+"});
    if (random.OneIn(40)) return ForBoth({"x"});
    return ForBoth({sign == "-" || sign == "+" ? sign : sign + AnyMember(random)});
  }
  if (placeholder.ends_with("id>")) return FillForStream(placeholder);

  // The remaining placeholders stand for a few elements, or for hundreds if they start with "many".
  const bool many = placeholder.starts_with("<many-");
  const std::string kind = placeholder.substr(many ? 6 : 1);
  if (kind != "members>" && kind != "fields>" && kind != "scored>" && kind != "unscored>")
    throw std::invalid_argument("unknown placeholder " + placeholder);
  const std::uint64_t count = many ? 310 + random.Uniform(growth_max - 310) : 1 + random.Uniform(8);
  Words words;
  for (std::uint64_t i = 0; i < count; ++i) {
    if (kind == "scored>") words.push_back(many ? NumberBelow(random, kSpread) : AnyScore(random));
    if (kind == "unscored>") words.emplace_back("0");
    // A list repeats the member "a", so that LREM cuts it into many runs.
    words.push_back(!many ? AnyMember(random) : i % 9 == 0 ? "a" : "m" + std::to_string(i));
    if (kind == "fields>") words.push_back(many ? NumberBelow(random, 99) : AnyMember(random));
  }
  return ForBoth(words);
}

// No ID is ahead of BeachDB's clock. Redis therefore turns "NOW-*" into the ID that BeachDB must
// choose for "*".
Drawn Generator::FillForStream(const std::string& placeholder) {
  if (placeholder == "<id>" || placeholder == "<bound-id>") {
    const std::uint64_t reach = random.OneIn(3) ? id_times.size() : 4;
    const std::uint64_t age = random.Uniform(std::min<std::uint64_t>(reach, id_times.size()));
    const std::string& time = id_times[id_times.size() - 1 - age];
    const std::string id = time + "-" + NumberBelow(random, ids_follow_clock ? 12 : 3);
    if (placeholder == "<id>") return ForBoth({random.OneIn(50) ? "1-x" : id});
    return ForBoth({OneOf(random, {id, id, "(" + id, time, "(" + time, "-", "+"})});
  }
  const std::string time = std::to_string(
      ids_follow_clock ? now_ms : std::stoull(id_times.back()) + (random.OneIn(3) ? 1 : 0));
  if (time != id_times.back()) id_times.push_back(time);
  if (placeholder == "<last-id>") return ForBoth({time + "-" + NumberBelow(random, 9)});
  if (placeholder != "<new-id>") throw std::invalid_argument("unknown placeholder " + placeholder);
  if (random.OneIn(8)) return ForBoth({OneOf(random, {time, time + "-2", time + "-7", "0-0"})});
  return {{ids_follow_clock && !random.OneIn(4) ? "*" : time + "-*"}, {time + "-*"}};
}

}  // namespace beachdb::server_model
