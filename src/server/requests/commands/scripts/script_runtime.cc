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

LoadedLibraries& ScriptRuntime::libraries() {
  if (libraries_ == nullptr) libraries_ = std::make_shared<LoadedLibraries>();
  return *libraries_;
}

std::size_t ScriptRuntime::LibraryBytes() const {
  return libraries_ != nullptr ? libraries_->interpreter().bytes() : 0;
}

void ScriptRuntime::Release(scripts::Interpreter& used) {
  const std::size_t bytes_max = service_.settings.client_memory / 8 / service_.script_runtimes;
  const std::size_t used_bytes_max = std::min(kInterpreterBytesMax, bytes_max);
  if (libraries_ != nullptr && &used == &libraries_->interpreter()) {
    if (!libraries_->Trim(used_bytes_max)) libraries_.reset();
  } else if (!used.Trim(used_bytes_max)) {
    entries_.pop_front();
  }
  std::size_t bytes = LibraryBytes();
  for (const Entry& entry : entries_) bytes += entry.interpreter.bytes();
  // Large variables of libraries must not make every script compile again.
  const std::size_t all_bytes_max = std::max(bytes_max, LibraryBytes() + bytes_max / 2);
  for (; entries_.size() > kInterpretersMax || bytes > all_bytes_max; entries_.pop_back())
    bytes -= entries_.back().interpreter.bytes();
  // The charge changes in steps, because each change writes to a counter that all threads share.
  Account((bytes + Budget::kSmall - 1) / Budget::kSmall * Budget::kSmall);
}

void ScriptRuntime::Account(std::size_t bytes) {
  if (bytes == charge_.bytes()) return;
  service_.script_bytes.Add(bytes - charge_.bytes());
  charge_.Set(bytes);
}

void ScriptRuntime::DropUnusedLibraries() {
  if (libraries_ == nullptr || !libraries_->empty()) return;
  Account(charge_.bytes() - std::min(charge_.bytes(), LibraryBytes()));
  libraries_.reset();
}

void ScriptRuntime::Clear() {
  entries_.clear();
  recent_ = {};
  Account(LibraryBytes());
}

}  // namespace beachdb::service
