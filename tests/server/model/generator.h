// Generates random commands from the forms of rows.h.
#pragma once

#include <cstdint>
#include <string>

#include "base/random.h"
#include "tests/server/model/rows.h"
#include "tests/server/model/wire.h"

namespace beachdb::server_model {

// One generated command, in the form for BeachDB (`ours`) and in the form for Redis (`peers`).
struct Drawn {
  // Returns the command for Redis. If it replays a choice, it ends with BeachDB's reply.
  Words ForPeer(const Response& our_reply, bool resp3) const;

  Words ours;
  Words peers;               // empty for Row::Oracle::kPattern
  std::string pattern = {};  // see Row::Oracle::kPattern
  Match match = Match::kExact;
  bool replays_choice = false;  // see Row::Oracle::kChoice
};

inline Drawn ForBoth(const Words& words) { return {words, words}; }
void Append(Drawn& to, const Drawn& more);
Words Split(const std::string& text, char separator);
std::string OneOf(Random& random, const Words& words);

// Returns the Lua scripts that <script> stands for. Each takes two keys and two arguments.
const Words& SampleScripts();
// Returns a random text for <library>. Its functions f, g and h run the sample scripts.
std::string AnyLibrary(Random& random);

struct Generator {
  // Returns a random command of the row's form. `key` replaces the word KEY.
  Drawn Draw(const Row& row, const std::string& key = "");
  // Works like Draw, but sometimes returns the command without its arguments.
  Drawn DrawOrSpoil(const Row& row);
  // Returns the arguments of one placeholder, such as "<key>".
  Drawn Fill(const std::string& placeholder);
  Drawn FillForCollection(const std::string& placeholder);
  Drawn FillForStream(const std::string& placeholder);

  Random& random;
  const std::uint64_t& now_ms;     // BeachDB's time, which is decades ahead of Redis's
  Words dumps = {};                // DUMP payloads that Redis has produced
  Words digests = {};              // the SHA-1 digests of SampleScripts()
  Words favoured_keys = {};        // keys of collections, which <key> sometimes stands for
  std::uint64_t growth_max = 450;  // the most elements that a <many-...> placeholder stands for
  // If true, new stream IDs start with the current time. Otherwise they start with small numbers.
  bool ids_follow_clock = false;
  Words id_times = {"1"};  // the first parts of the stream IDs so far, in ascending order
};

}  // namespace beachdb::server_model
