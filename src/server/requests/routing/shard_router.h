// Creates the routers (see service/dispatch/router.h) of a node in a sharded cluster. A router
// asks division.h for the parts of ordinary commands, and scatter.h for those of commands that span
// shards. It keeps the replies that are ready too early in held_replies.h.
//
// Thread safety: thread-safe.
#pragma once

#include <memory>

#include "routing/script_texts.h"
#include "service/dispatch/router.h"

namespace beachdb::service {

class ShardRouters final : public RouterFactory {
 public:
  explicit ShardRouters(Budget& memory) : script_texts_(memory) {}

  std::unique_ptr<Router> NewRouter(DispatchContext& context) override;
  ScriptTexts& script_texts() { return script_texts_; }

 private:
  ScriptTexts script_texts_;
};

}  // namespace beachdb::service
