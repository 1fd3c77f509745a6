// Keeps one Lua interpreter for each user who has recently run a script, so that a flaw in the
// sandbox does not expose one user's scripts to another's. An interpreter is only a cache of
// compiled scripts, and may be dropped between any two commands. Functions have an interpreter of
// their own (see loaded_libraries.h).
//
// Thread safety: only the sequencer uses it. Limits: at most kInterpretersMax interpreters of
// users. All are charged to client-memory, of which the runtimes of a node's shards share an
// eighth. Only the variables of libraries may exceed that share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "commands/scripts/loaded_libraries.h"
#include "scripts/interpreter.h"
#include "scripts/source.h"
#include "service/limits/budget.h"
#include "service/service.h"

namespace beachdb::service {

inline constexpr std::int64_t kEvalScriptsMax = 500;

// Remembers which of the scripts that only EVAL has stored were used most recently. The order is
// kept in memory, so that EVALSHA writes nothing. A restart or failover forgets it.
//
// Thread safety: none. Limits: it keeps one script fewer than the store, so that the store always
// finds one to evict.
class RecentScripts {
 public:
  void NoteUse(const scripts::Digest& digest) {
    const auto [place, is_new] = places_.try_emplace(digest);
    if (!is_new) return order_.splice(order_.begin(), order_, place->second);
    place->second = order_.insert(order_.begin(), digest);
    if (std::cmp_less(order_.size(), kEvalScriptsMax)) return;
    places_.erase(order_.back());
    order_.pop_back();
  }
  bool Contains(const scripts::Digest& digest) const { return places_.contains(digest); }

 private:
  std::list<scripts::Digest> order_;  // the most recently used one first
  std::map<scripts::Digest, std::list<scripts::Digest>::iterator> places_;
};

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
  ~ScriptRuntime() {
    Account(0);
    service_.script_runtimes.Subtract();
  }

  // Returns the user's interpreter, which is valid until Release.
  scripts::Interpreter& Acquire(std::string_view user);
  // Returns the libraries, which are valid until Release.
  LoadedLibraries& libraries();
  // Ends the use of a user's or the libraries' interpreter, and enforces the limits.
  void Release(scripts::Interpreter& used);
  // Frees the interpreter of the libraries if none is loaded.
  void DropUnusedLibraries();
  // Drops the interpreters of the users.
  void Clear();
  RecentScripts& recent() { return recent_; }

 private:
  struct Entry {
    explicit Entry(std::string_view user_name) : user(user_name) {}
    std::string user;
    scripts::Interpreter interpreter{kRedisVersion};
  };

  std::size_t LibraryBytes() const;
  void Account(std::size_t bytes);

  Service& service_;
  Charge charge_;
  RecentScripts recent_;
  std::list<Entry> entries_;  // the most recently used one first
  std::shared_ptr<LoadedLibraries> libraries_;
};

}  // namespace beachdb::service
