// The tables that drive the model test. They list the forms of each command, and the source of the
// expected reply.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/server/model/wire.h"

namespace beachdb::server_model {

// These are versions of Redis, as 100 * major + minor.
inline constexpr int kRedis70 = 700, kRedis72 = 702, kRedis74 = 704, kRedis80 = 800, kRedis88 = 808;

// Says which parts of a reply must be equal to those in Redis's reply.
enum class Match : std::uint8_t {
  kExact,
  kAnyOrder,      // The elements of the reply, or of the page of a scan, may have any order.
  kAnyPairOrder,  // The elements are pairs, which may have any order.
  kPositions,     // Coordinates may have other digits, because Redis 8 prints fewer than Redis 7.
  kStreamState,   // Times, and the fields that differ between versions of Redis, are ignored.
  kQueueState,    // Like kStreamState, but the fields about producers and releases count.
};

struct Row {
  enum class Oracle : std::uint8_t {
    kSame,      // Redis runs the same command.
    kRenamed,   // Redis runs the command named by `detail`.
    kScript,    // Redis runs the Lua script `detail`; see kScriptPrelude in generator.cc.
    kChoice,    // Like kScript, but the script also gets BeachDB's reply; see kChoicePrelude.
    kPattern,   // The reply matches the regular expression `detail`, and no key changes.
    kEffect,    // The reply matches `detail`, and Redis runs the same command for its effect.
    kScenario,  // A scenario of model_steps.cc or model_state.cc sends and checks the command.
  };

  // A template of words that are separated by spaces. <name> is a random argument, a|b is one of
  // the alternatives, a,b is two words, and a trailing ? makes a word optional. A word that starts
  // with + and a letter is sent only to Redis.
  std::string form;
  Oracle oracle = Oracle::kSame;
  std::string detail = {};
  Match match = Match::kExact;
  int since = kRedis70;  // The row is left out if Redis is older.

  std::string command() const;  // in lower case
};

inline Row Matching(Match match, Row row) {
  row.match = match;
  return row;
}
inline Row Since(int version, Row row) {
  row.since = version;
  return row;
}

enum class Need : std::uint8_t { kNothing, kLogin, kReadAll, kWriteAll, kAdmin, kScripts };

// States the permissions that a command needs. These rows are written from the manual, so that they
// check the flags in the command table independently.
struct RightsRow {
  // In a form, <r> is a key or channel that the command reads, and <w> is one that it writes. <r..>
  // and <w..> stand for the two bounds of a range, and <r*> is a pattern. Each <batch-...> is a
  // batch with one step.
  const char* form;
  Need need = Need::kLogin;
};

// Describes how the model fills, reads and waits for a collection of one type. The commands are
// forms, in which the word KEY stands for the key.
struct CollectionType {
  std::string name = {};  // the reply of TYPE
  std::string key = {};   // the key that the family's rows use most
  Row length = {};
  Row contents = {};
  std::string scan = {};  // the command that pages through `contents`, if the type has one
  // Sending `growth` for `growth_commands` times adds hundreds of elements.
  Row growth = {};
  int growth_commands = 1;
  // Each of `waits` blocks after DEL KEY and `wait_setup`, until `wake` runs.
  std::vector<Row> waits = {};
  Row wait_setup = {"EXISTS KEY"};
  Row wake = {};
};

// A group of related commands. Each family has a file rows_NAME.cc.
struct Family {
  std::vector<Row> rows;
  std::vector<RightsRow> rights;
  CollectionType type = {};  // Its name is empty if the family has no collection type.
};

Family StringFamily();
Family KeyFamily();
Family ServerFamily();
Family HashFamily();
Family ListFamily();
Family SetFamily();
Family SortedSetFamily();
Family GeoFamily();
Family StreamFamily();
Family BitFamily();
Family JsonFamily();
Family BloomFamily();
Family SearchIndexFamily();
Family SortFamily();
Family ScriptFamily();
// Returns the forms that ModelRun::UseReliableQueue sends for the stream KEY.
std::vector<Row> ReliableQueueRows();

// The first kCollectionTypes families have a collection type.
inline constexpr std::size_t kCollectionTypes = 5;
const std::vector<Family>& AllFamilies();
const std::vector<Row>& AllRows();
const std::vector<RightsRow>& AllRightsRows();

// The script of a Row::Oracle::kChoice row for SPOP, SRANDMEMBER, HRANDFIELD or ZRANDMEMBER. It
// checks that Redis could have chosen the same members, and returns Redis's reply for that choice.
inline constexpr const char* kRandomMembers = R"(local pops = A[1] == 'SPOP'
  if pops and A[3] and (tonumber(A[3]) or -1) < 0 then return call(unpack(A)) end
  local sample = call(pops and 'SRANDMEMBER' or A[1], unpack(A, 2))
  if not sample then return false end
  if #R ~= (A[3] and #sample or 1) then return 'another number of members' end
  local lookup = ({HRANDFIELD = 'HGET', ZRANDMEMBER = 'ZSCORE'})[A[1]] or 'SISMEMBER'
  local reply, seen = {}, {}
  for i = 1, #R, A[4] and 2 or 1 do
    local name, value = R[i], call(lookup, A[2], R[i])
    if not value or value == 0 then return 'only existing members' end
    if seen[name] and tonumber(A[3]) > 0 then return 'distinct members' end
    seen[name] = true
    if pops then call('SREM', A[2], name) end
    if lookup == 'ZSCORE' then value = {double = tonumber(value)} end
    reply[#reply + 1] = A[4] and resp3 and {name, value} or name
    if A[4] and not resp3 then reply[#reply + 1] = value end
  end
  if not A[3] then return reply[1] end
  return pops and {set = seen} or reply)";

}  // namespace beachdb::server_model
