// The table of verbs: what each is called, where it runs, and which of its arguments are keys. The
// sequencer's lookups, COMMAND and the rights of users all go by it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::service {

using protocol::Arguments;
class Call;

// Where a command runs.
enum class Route : std::uint8_t {
  kRead,      // on the reactor; in a pool if it needs the device; behind a write, in its turn
  kWrite,     // in a turn of the sequencer
  kWalk,      // over many keys: in a pool
  kChore,     // for minutes, without a default deadline: in a pool of its own
  kPassword,  // first hashed in a pool, then as kSession
  kSession,   // on the reactor, when all before it is answered: it changes its connection
};
inline constexpr std::size_t kRoutes = 6;

enum VerbFlag : std::uint16_t {
  kBlind = 1,      // looks no key up
  kAdmin = 2,      // for admins alone
  kSeesAll = 4,    // for who may read every key
  kOnlyReads = 8,  // although it goes to the sequencer
  kBeforeLogin = 16,
  kInMulti = 32,       // may be part of a transaction, whatever its route
  kSubscribed = 64,    // may be sent by a subscriber in RESP2
  kNotQueued = 128,    // acts at once between MULTI and EXEC
  kKeepsSource = 256,  // writes, but not to its first key
};

// Arguments first, first + step, ... up to last.
struct KeySpec {
  static constexpr int kToTheEnd = -1;
  static constexpr int kCounted = -2;  // the argument before the first says how many there are
  int first = 0;                       // 0: none
  int last = 0;
  int step = 1;
};
inline constexpr KeySpec kNoKey, kOneKey{1, 1}, kTwoKeys{1, 2}, kAllKeys{1, KeySpec::kToTheEnd};

struct Verb {
  std::string_view name;  // in lower case
  int arity;              // arguments, the name among them; -n: n or more
  Route route;
  KeySpec keys;
  // Writes the reply. After an error nothing that it has written counts, to keys or as a reply.
  Status (*run)(Call& call);
  const char* syntax;  // of its arguments, for COMMAND DOCS
  unsigned flags = 0;

  bool has(VerbFlag flag) const { return (flags & flag) != 0; }
  bool writes() const { return route == Route::kWrite && !has(kOnlyReads); }
  Status CheckArity(Arguments args) const;
  // Behind the last argument that is a key.
  std::size_t KeysEnd(Arguments args) const;
  // Whether it is worth looking its keys up before it runs.
  bool LooksUp(Arguments args) const;
};

// Returns whether the number of arguments fits an arity as Verb defines it.
bool FitsArity(int arity, Arguments args);

std::span<const Verb> AllVerbs();
inline std::size_t NumberOf(const Verb& verb) {
  return static_cast<std::size_t>(&verb - AllVerbs().data());
}
// In any case; nullptr: there is none.
const Verb* FindVerb(std::string_view name);

// The parts of the table, each in its file under verbs/.
std::span<const Verb> StringVerbs();
std::span<const Verb> SubstringVerbs();
std::span<const Verb> KeyVerbs();
std::span<const Verb> ExpiryVerbs();
std::span<const Verb> WalkVerbs();
std::span<const Verb> RangeVerbs();
std::span<const Verb> TransactionVerbs();
std::span<const Verb> ChannelVerbs();
std::span<const Verb> ConnectionVerbs();
std::span<const Verb> ClientVerbs();
std::span<const Verb> ServerVerbs();
std::span<const Verb> CommandVerbs();
std::span<const Verb> SlowLogVerbs();
std::span<const Verb> InfoVerbs();
std::span<const Verb> EngineVerbs();

// The errors of verbs. A client may send again what was refused, and it has not been applied.
inline Error Wrong(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }
inline Error Refused(const std::string& why) { return {Code::kBusy, "TRYAGAIN " + why}; }
inline Error Unknown(const std::string& why) {
  return {Code::kIoError, "UNKNOWN the write may or may not have been applied: " + why};
}
inline Error SyntaxError() { return Wrong("syntax error"); }
Error WrongArity(std::string_view verb);

}  // namespace beachdb::service
