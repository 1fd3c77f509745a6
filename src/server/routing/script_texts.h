// Remembers the latest texts of EVAL on this node. Each shard stores its own scripts, but a client
// that has sent a text once expects EVALSHA to find it for every key. The router therefore turns
// EVALSHA into EVAL until the shard has run the text (see also script_check.h).
//
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/mutex.h"
#include "server_base/slots.h"
#include "service/limits/budget.h"

namespace beachdb::service {

class ScriptTexts {
 public:
  static constexpr std::size_t kScriptsMax = 500;

  struct Missing {
    std::shared_ptr<const std::string> text;
    cluster::ShardNumber source = 0;  // the shard that has stored the text last, or 0 if none has
  };

  explicit ScriptTexts(Budget& budget) : charge_(budget) {}

  // Stores a text. It evicts the least recently used ones beyond kScriptsMax or `bytes_max`.
  void Remember(std::string_view text, std::size_t bytes_max) EXCLUDES(mu_);
  void NoteStored(std::string_view text, cluster::ShardNumber shard) EXCLUDES(mu_);
  // Returns the text with this SHA-1 digest, or nullopt if it is unknown or if the shard has it.
  std::optional<Missing> MissingOn(cluster::ShardNumber shard, std::string_view digest)
      EXCLUDES(mu_);
  void Forget(std::string_view text) EXCLUDES(mu_);
  void Clear() EXCLUDES(mu_);

 private:
  struct Script {
    std::shared_ptr<const std::string> text;
    std::string digest;
    std::set<cluster::ShardNumber> stored_on = {};
    cluster::ShardNumber source = 0;
  };
  using Scripts = std::list<Script>;
  using Index = std::unordered_map<std::string_view, Scripts::iterator>;

  // Returns the script and marks it as the most recently used one, or returns null.
  Script* Use(const Index& index, std::string_view name) REQUIRES(mu_);
  void Erase(Scripts::iterator script) REQUIRES(mu_);

  Mutex mu_;
  Scripts scripts_ GUARDED_BY(mu_);  // the least recently used one first
  Index by_text_ GUARDED_BY(mu_);
  Index by_digest_ GUARDED_BY(mu_);
  Charge charge_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
