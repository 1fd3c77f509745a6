#include "commands/scripts/script_runtime.h"

#include <algorithm>
#include <memory>

namespace beachdb::service {

ScriptRuntime& ScriptRuntime::Of(Shard& shard) {
  if (shard.scripts == nullptr) shard.scripts = std::make_shared<ScriptRuntime>(shard.service);
  return *shard.scripts;
}

scripts::Interpreter& ScriptRuntime::Acquire(std::string_view user) {
  const auto found = std::find_if(entries_.begin(), entries_.end(),
                                  [user](const Entry& entry) { return entry.user == user; });
  if (found == entries_.end()) {
    entries_.emplace_front(user);
  } else {
    entries_.splice(entries_.begin(), entries_, found);
  }
  return entries_.front().interpreter;
}

void ScriptRuntime::Release() {
  const std::size_t bytes_max = service_.settings.client_memory / 8 / service_.script_runtimes;
  if (!entries_.front().interpreter.Trim(std::min(kInterpreterBytesMax, bytes_max)))
    entries_.pop_front();
  std::size_t bytes = 0;
  for (const Entry& entry : entries_) bytes += entry.interpreter.bytes();
  for (; entries_.size() > kInterpretersMax || bytes > bytes_max; entries_.pop_back())
    bytes -= entries_.back().interpreter.bytes();
  // The charge changes in steps, because each change writes to a counter that all threads share.
  Account((bytes + Budget::kSmall - 1) / Budget::kSmall * Budget::kSmall);
}

void ScriptRuntime::Account(std::size_t bytes) {
  if (bytes == charge_.bytes()) return;
  service_.script_bytes.Add(bytes - charge_.bytes());
  charge_.Set(bytes);
}

void ScriptRuntime::Clear() {
  entries_.clear();
  recent_ = {};
  Account(0);
}

}  // namespace beachdb::service
