// Remembers the latest texts of EVAL on this node. Each shard stores its own scripts, but a client
// that has sent a text once expects EVALSHA to find it for every key. The router therefore turns
// EVALSHA into EVAL until the shard has run the text.
//
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/mutex.h"
#include "cluster/slots.h"
#include "service/limits/budget.h"

namespace beachdb::service {

class ScriptTexts {
 public:
  static constexpr std::size_t kScriptsMax = 500;

  explicit ScriptTexts(Budget& budget) : charge_(budget) {}

  // Stores a text. It evicts the least recently used ones beyond kScriptsMax or `bytes_max`.
  void Remember(std::string_view text, std::size_t bytes_max) EXCLUDES(mu_);
  void NoteStored(std::string_view text, cluster::ShardNumber shard) EXCLUDES(mu_);
  // Returns the text with this SHA-1 digest, or null if it is unknown or if the shard has it.
  std::shared_ptr<const std::string> MissingOn(cluster::ShardNumber shard, std::string_view digest)
      EXCLUDES(mu_);
  void Clear() EXCLUDES(mu_);

 private:
  struct Script {
    std::shared_ptr<const std::string> text;
    std::string digest;
    std::set<cluster::ShardNumber> stored_on = {};
  };
  using Scripts = std::list<Script>;
  using Index = std::unordered_map<std::string_view, Scripts::iterator>;

  // Returns the script and marks it as the most recently used one, or returns null.
  Script* Use(const Index& index, std::string_view name) REQUIRES(mu_);
  void EvictOldest() REQUIRES(mu_);

  Mutex mu_;
  Scripts scripts_ GUARDED_BY(mu_);  // the least recently used one first
  Index by_text_ GUARDED_BY(mu_);
  Index by_digest_ GUARDED_BY(mu_);
  Charge charge_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
