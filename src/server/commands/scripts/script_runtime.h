// Keeps one Lua interpreter for each user who has recently run a script, so that a flaw in the
// sandbox does not expose one user's scripts to another's. An interpreter is only a cache of
// compiled scripts, and may be dropped between any two commands.
//
// Thread safety: only the sequencer uses it. Limits: at most kInterpretersMax interpreters, which
// are charged to client-memory. The runtimes of a node's shards share an eighth of it.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "commands/scripts/recent_scripts.h"
#include "scripts/interpreter.h"
#include "service/limits/budget.h"
#include "service/service.h"

namespace beachdb::service {

class ScriptRuntime {
 public:
  static constexpr std::size_t kInterpretersMax = 32;
  static constexpr std::size_t kInterpreterBytesMax = 16u << 20;

  // Returns the runtime of the shard, and creates it at the first call.
  static ScriptRuntime& Of(Shard& shard);
  explicit ScriptRuntime(Service& service) : service_(service), charge_(service.memory) {
    service_.script_runtimes.Add();
  }
  ScriptRuntime(const ScriptRuntime&) = delete;
  ScriptRuntime& operator=(const ScriptRuntime&) = delete;
  ~ScriptRuntime() { service_.script_runtimes.Subtract(); }

  // Returns the user's interpreter, which is valid until Release.
  scripts::Interpreter& Acquire(std::string_view user);
  // Ends the use of the interpreter that Acquire returned, and enforces the limits.
  void Release();
  void Clear();
  RecentScripts& recent() { return recent_; }

 private:
  struct Entry {
    explicit Entry(std::string_view user_name) : user(user_name) {}
    std::string user;
    scripts::Interpreter interpreter{kRedisVersion};
  };

  Service& service_;
  Charge charge_;
  RecentScripts recent_;
  std::list<Entry> entries_;  // the most recently used one first
};

}  // namespace beachdb::service
