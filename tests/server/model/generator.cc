// Generates random commands from the forms in the rows. Each valid time is sent to Redis as an
// absolute time on BeachDB's clock, so no result depends on the real time.
#include "tests/server/model/generator.h"

#include <cctype>
#include <sstream>

#include "beachdb/write_batch.h"

namespace beachdb::server_model {
namespace {

// Lua code that precedes every script. `A` holds the command and its arguments, and range() returns
// the keys that BEACH.RANGE would return for those arguments.
constexpr const char* kScriptPrelude =
    R"(local now, A, call = table.remove(ARGV, 1), ARGV, redis.call
  local function range()
    local prefix, reverse, limit, keys, found = '', false, math.huge, call('KEYS', '*'), {}
    for i = 4, #A do
      if A[i] == 'PREFIX' then prefix = A[i + 1] elseif A[i] == 'REV' then reverse = true
      elseif A[i] == 'LIMIT' then limit = tonumber(A[i + 1]) end end
    table.sort(keys, function(a, b) if reverse then return a > b end return a < b end)
    for _, key in ipairs(keys) do
      if key >= A[2] and (A[3] == '' or key < A[3]) and key:sub(1, #prefix) == prefix and
         #found < limit then found[#found + 1] = key end end
    return found end
)";

// Lua code that also precedes the script of a Row::Oracle::kChoice row. `R` holds the strings and
// numbers in BeachDB's reply, and `resp3` tells the protocol. See Drawn::ForPeer.
constexpr const char* kChoicePrelude = R"(local resp3, R = table.remove(A) == '3', {}
  for i = tonumber(table.remove(A)), 1, -1 do R[i] = table.remove(A) end
)";

void AppendScalars(const Response& reply, Words& to) {
  for (const Response& item : reply.items) AppendScalars(item, to);
  if (reply.text.find_first_of("\":,") == 0) to.push_back(reply.bytes);
}

std::string NonEmptyKey(Random& random) {
  static const Words kKeys = {"a", "a", "ab", "b", {"a\0", 2}, "a\xff", "abc", "\xff", {"\0", 1}};
  return OneOf(random, kKeys);
}
std::string AnyKey(Random& random) { return random.OneIn(10) ? "" : NonEmptyKey(random); }

std::string AnyInteger(Random& random) {
  static const Words kEdges = Split(
      "9223372036854775807 -9223372036854775808 9223372036854775806 9223372036854775808 -0 01 +1 x",
      ' ');
  return random.OneIn(3) ? OneOf(random, kEdges) : OneOf(random, {"0", "1", "1", "-1", "7"});
}

std::string AnyValue(Random& random) {
  // No value has a leading space, because the versions of Redis differ on whether SORT accepts it.
  static const Words kTexts = {"", "conch", "1.5", "1 ", {"\0\xff\r\n\x81", 5}};
  if (random.OneIn(40)) return std::string(random.Uniform(20'000), 'v');
  return random.OneIn(2) ? AnyInteger(random) : OneOf(random, kTexts);
}

// Returns a random time. The possible times are few and close together, so that they often equal
// each other or the current time.
Drawn AnyTime(Random& random, std::uint64_t now, const std::string& unit) {
  const std::uint64_t ms = std::stoul(OneOf(random, {"1", "499", "500", "1000", "1500", "60000"}));
  const std::uint64_t seconds = 1 + random.Uniform(3);
  const auto pair = [now](std::uint64_t ours, std::uint64_t at) {
    return Drawn{{std::to_string(ours)}, {std::to_string(at > now ? at : 1)}};
  };
  if (unit == "<ms>") return pair(ms, now + ms);
  if (unit == "<seconds>") return pair(seconds, now + 1000 * seconds);
  if (unit == "<unix-ms>") return pair(now + ms - 1, now + ms - 1);
  return pair(now / 1000 + seconds - 1, (now / 1000 + seconds - 1) * 1000);
}

Drawn AnyBatch(Random& random, std::uint64_t now) {
  const Drawn at = AnyTime(random, now, "<unix-ms>");
  const Words w = {OneOf(random, {"none", "absent", "equal"}),
                   NonEmptyKey(random),
                   AnyValue(random),
                   NonEmptyKey(random),
                   AnyValue(random),
                   NonEmptyKey(random),
                   NonEmptyKey(random),
                   AnyValue(random),
                   at.peers[0]};
  BatchBuilder batch;
  batch.Put(w[3], w[4]).Delete(w[5]).PutExpiringMs(w[6], w[7], std::stoull(at.ours[0]));
  if (w[0] == "absent") batch.RequireAbsent(w[1]);
  if (w[0] == "equal") batch.RequireEqual(w[1], w[2]);
  return {{std::string(batch.batch().bytes())}, w};
}

}  // namespace

Words Split(const std::string& text, char separator) {
  Words parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, separator);) parts.push_back(part);
  return parts;
}

std::string OneOf(Random& random, const Words& words) {
  return words[random.Uniform(words.size())];
}

void Append(Drawn& to, const Drawn& more) {
  to.ours.insert(to.ours.end(), more.ours.begin(), more.ours.end());
  to.peers.insert(to.peers.end(), more.peers.begin(), more.peers.end());
}

Words Drawn::ForPeer(const Response& our_reply, bool resp3) const {
  Words words = peers;
  if (!replays_choice) return words;
  AppendScalars(our_reply, words);
  words.push_back(std::to_string(words.size() - peers.size()));
  words.emplace_back(resp3 ? "3" : "2");
  return words;
}

Drawn Generator::Fill(const std::string& placeholder) {
  const auto is = [&](const char* name) { return placeholder == name; };
  const auto one_of = [&](const char* words) {
    return ForBoth({OneOf(random, Split(words, ' '))});
  };
  if (is("<key>")) {
    const bool is_favoured = !favoured_keys.empty() && random.OneIn(6);
    return ForBoth({is_favoured ? OneOf(random, favoured_keys) : AnyKey(random)});
  }
  if (is("<bound>")) return ForBoth({random.OneIn(4) ? "" : AnyKey(random)});
  if (is("<value>")) return ForBoth({AnyValue(random)});
  if (is("<integer>")) return ForBoth({AnyInteger(random)});
  if (is("<index>")) return one_of("0 0 1 2 4 5 7 8 9 15 39 40 -1 -1 -2 -5 -6 -9 -41");
  if (is("<db>"))
    return random.OneIn(4) ? ForBoth({std::to_string(random.Uniform(17))})
                           : one_of("0 0 0 1 1 15 -1");
  if (is("<bad-time>")) return one_of("0 -1 x 9223372036854775807");
  if (is("<type>")) return one_of("string hash list set zset stream");
  if (is("<script>")) return ForBoth({OneOf(random, SampleScripts())});
  if (is("<library>")) return ForBoth({AnyLibrary(random)});
  if (is("<sha>")) return ForBoth({OneOf(random, digests)});
  if (is("<channel>")) return one_of("a ab b");
  if (is("<pattern>")) return one_of("* a* a? ?b* *b [ab] [^a]* [a-b]* [b-a] \\a* a*c ab k1* k*2");
  if (is("<path>")) return ForBoth({"/copy" + std::to_string(random.Next())});
  if (is("<dump>")) return ForBoth({OneOf(random, dumps)});
  if (is("<batch>")) return AnyBatch(random, now_ms);
  if (is("<ms>") || is("<seconds>") || is("<unix-ms>") || is("<unix-seconds>"))
    return AnyTime(random, now_ms, placeholder);
  Drawn drawn;
  if (is("<ttl>")) {
    const Words form = Split(
        OneOf(random, {"EX <seconds>", "px <ms>", "EXAT <unix-seconds>", "PXAT <unix-ms>"}), ' ');
    drawn = {{form[0]}, {"PXAT"}};
    Append(drawn, Fill(form[1]));
    return drawn;
  }
  if (!is("<keys>") && !is("<pairs>")) return FillForCollection(placeholder);
  // Sometimes use more keys than one batched lookup can hold.
  for (std::uint64_t left = random.Uniform(40); left > 0; --left) {
    Append(drawn, ForBoth({random.OneIn(2) ? AnyKey(random) : "k" + std::to_string(left)}));
    if (is("<pairs>")) Append(drawn, Fill("<value>"));
  }
  return drawn;
}

Drawn Generator::Draw(const Row& row, const std::string& key) {
  Drawn drawn;
  for (std::string part : Split(row.form, ' ')) {
    if (part.ends_with('?')) {
      if (random.OneIn(2)) continue;
      part.pop_back();
    }
    for (const std::string& word : Split(OneOf(random, Split(part, '|')), ',')) {
      if (word.size() > 1 && word[0] == '+' && std::isupper(word[1]) != 0) {
        drawn.peers.push_back(word.substr(1));
      } else if (word == "KEY") {
        Append(drawn, ForBoth({key}));
      } else {
        Append(drawn, word.starts_with('<') ? Fill(word) : ForBoth({word}));
      }
    }
  }
  if (row.oracle == Row::Oracle::kPattern) return {drawn.ours, {}, row.detail};
  if (row.oracle == Row::Oracle::kEffect) return {drawn.ours, drawn.peers, row.detail};
  if (row.oracle == Row::Oracle::kRenamed) drawn.peers[0] = row.detail;
  drawn.match = row.match;
  drawn.replays_choice = row.oracle == Row::Oracle::kChoice;
  if (row.oracle == Row::Oracle::kScript || drawn.replays_choice) {
    const std::string script =
        std::string(kScriptPrelude) + (drawn.replays_choice ? kChoicePrelude : "") + row.detail;
    drawn.peers.insert(drawn.peers.begin(), {"EVAL", script, "0", std::to_string(now_ms)});
  }
  return drawn;
}

Drawn Generator::DrawOrSpoil(const Row& row) {
  const Drawn drawn = Draw(row);
  const bool may_spoil =
      drawn.ours.size() > 1 && drawn.ours == drawn.peers && drawn.pattern.empty();
  if (!may_spoil || !random.OneIn(50)) return drawn;
  const std::string command = row.command();
  if (command == "ping" || command.starts_with("flush")) return drawn;
  return ForBoth({command == "command" ? "NOSUCHCOMMAND" : drawn.ours[0]});
}

}  // namespace beachdb::server_model
