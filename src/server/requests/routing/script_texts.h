// Remembers the latest texts of EVAL on this node. Each shard stores its own scripts, but a client
// that has sent a text once expects EVALSHA to find it for every key. The router therefore turns
// EVALSHA into EVAL until the shard has run the text (see also ScriptCheck).
//
// Thread safety: ScriptTexts is thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "routing/shard_parts.h"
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

// Finds out whether a text that this node remembers (see ScriptTexts) is still stored. A client
// may have sent SCRIPT FLUSH to another node, and EVALSHA must not bring a flushed script back.
// Before a run turns EVALSHA into EVAL, it therefore sends SCRIPT EXISTS to the shard that has
// stored the text last. That costs one request for each script and shard.
//
// Thread safety: none. Each run has one object.
class ScriptCheck {
 public:
  using Text = std::shared_ptr<const std::string>;

  bool IsConfirmed(const Text& text) const;
  // Returns the part that asks `source` for the script. It must be the only part of the run.
  Part Begin(DispatchContext& context, const Pipeline& pipeline, const ShardRoute& source,
             std::string_view digest, Text text);
  bool is_open() const { return open_ != nullptr; }
  // Takes the result of that part. Unless the shard has confirmed the script or has returned the
  // request, the node forgets the text. The client then gets NOSCRIPT, and sends the text again.
  void End(ScriptTexts& texts, Part& part);

 private:
  Text open_;
  std::vector<Text> confirmed_;
};

}  // namespace beachdb::service
