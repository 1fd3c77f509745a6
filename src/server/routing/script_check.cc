#include "routing/script_check.h"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/answer.h"

namespace beachdb::service {

bool ScriptCheck::IsConfirmed(const Text& text) const {
  return std::ranges::find(confirmed_, text) != confirmed_.end();
}

Part ScriptCheck::Begin(DispatchContext& context, const Pipeline& pipeline,
                        const ShardRoute& source, std::string_view digest, Text text) {
  open_ = std::move(text);
  const std::array<std::string_view, 3> args = {"script", "exists", digest};
  return QuestionToShard(context, pipeline, source, Route::kWrite, args);
}

void ScriptCheck::End(ScriptTexts& texts, Part& part) {
  Text text = std::exchange(open_, nullptr);
  if (part.to() == 0) return;
  const Result<Answer> answer = protocol::DecodeAnswer(part.replies());
  if (answer.ok() && answer->items.size() == 1 && answer->items[0].integer == 1) {
    confirmed_.push_back(std::move(text));
  } else {
    texts.Forget(*text);
  }
}

}  // namespace beachdb::service
