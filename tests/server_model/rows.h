// The table that drives the model test. It lists the forms of each command, and the source of the
// expected reply.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/server_model/wire.h"

namespace beachdb::server_model {

struct Row {
  enum class Oracle : std::uint8_t {
    kSame,      // Redis runs the same command.
    kRenamed,   // Redis runs the command named by `detail`.
    kScript,    // Redis runs the Lua script `detail`; see kScriptPrelude in generator.cc.
    kPattern,   // The reply matches the regular expression `detail`, and no key changes.
    kEffect,    // The reply matches `detail`, and Redis runs the same command for its effect.
    kScenario,  // A scenario of model_run.h sends and checks the command.
  };

  // A template of words that are separated by spaces. <name> is a random argument, a|b is one of
  // the alternatives, a,b is two words, and a trailing ? makes a word optional. A word that starts
  // with + is sent only to Redis.
  std::string form;
  Oracle oracle = Oracle::kSame;
  std::string detail = {};

  std::string command() const;  // in lower case
};

const std::vector<Row>& AllRows();

// One generated command, in the form for BeachDB (`ours`) and in the form for Redis (`peers`).
struct Drawn {
  Words ours;
  Words peers;               // empty for Row::Oracle::kPattern
  std::string pattern = {};  // see Row::Oracle::kPattern
};

struct Generator {
  Drawn Draw(const Row& row);
  // Returns the arguments of one placeholder, such as "<key>".
  Drawn Fill(const std::string& placeholder);

  Random& random;
  const std::uint64_t& now_ms;  // BeachDB's time, which is decades ahead of Redis's
  Words dumps = {};             // DUMP payloads that Redis has produced
};

}  // namespace beachdb::server_model
