// Finds out whether a text that this node remembers (see script_texts.h) is still stored. A client
// may have sent SCRIPT FLUSH to another node, and EVALSHA must not bring a flushed script back.
// Before a run turns EVALSHA into EVAL, it therefore sends SCRIPT EXISTS to the shard that has
// stored the text last. That costs one request for each script and shard.
//
// Thread safety: none. Each run has one object.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "routing/script_texts.h"
#include "routing/shard_parts.h"

namespace beachdb::service {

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
