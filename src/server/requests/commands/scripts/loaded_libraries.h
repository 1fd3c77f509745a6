// Keeps the libraries whose functions a shard has run, with their variables. Only admins load
// libraries, so all users share one interpreter, and all calls see the same variables.
//
// Until a call changes a variable, the object is only a cache, and may be dropped between any two
// commands. After that it lasts until the process or its leadership ends.
//
// Thread safety: only the sequencer uses it.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "scripts/interpreter.h"
#include "scripts/source.h"
#include "service/call.h"

namespace beachdb::service {

class LoadedLibraries : public std::enable_shared_from_this<LoadedLibraries> {
 public:
  scripts::Interpreter& interpreter() { return *interpreter_; }
  bool empty() const { return libraries_.empty(); }

  // Returns the library if it was loaded from the text with this digest, and otherwise null.
  scripts::Library Find(std::string_view name, const scripts::Digest& digest) const;
  void Add(std::string name, const scripts::Digest& digest, scripts::Library library);
  // Forgets one library, or all without a name, unless the command is undone.
  void Forget(const Call& call, std::optional<std::string_view> name);
  // Keeps the variables that a function has changed, unless the command is undone. The caller must
  // fail the command after an error.
  Status KeepVariables(Call& call, const scripts::EarlierVariables& earlier);
  // Works like Interpreter::Trim, but returns true if there are variables to keep.
  bool Trim(std::size_t bytes_max);

 private:
  struct Loaded {
    scripts::Digest digest;
    scripts::Library library;
  };
  using Table = std::map<std::string, Loaded, std::less<>>;

  const std::shared_ptr<scripts::Interpreter> interpreter_ =
      std::make_shared<scripts::Interpreter>(kRedisVersion);
  Table libraries_;
  bool keeps_variables_ = false;
  std::size_t kept_bytes_ = 0;  // what a collection has left, if that was above the limit
};

}  // namespace beachdb::service
