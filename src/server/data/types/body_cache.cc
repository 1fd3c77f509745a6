#include "types/body_cache.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "types/body_keys.h"

namespace beachdb::types {

std::unique_ptr<BodyState> BodyCache::Take(std::uint64_t id) {
  const auto found = std::find_if(entries_.begin(), entries_.end(),
                                  [id](const Entry& entry) { return entry.id == id; });
  if (found == entries_.end()) return nullptr;
  std::unique_ptr<BodyState> state = std::move(found->state);
  entries_.erase(found);
  return state;
}

void BodyCache::Put(std::uint64_t id, std::unique_ptr<BodyState> state) {
  Take(id);
  if (entries_.size() == kBodiesMax) entries_.erase(entries_.begin());
  entries_.push_back({id, std::move(state)});
}

void BodyCache::DropBodyOf(std::string_view key) {
  if (!key.starts_with(kBodyPrefix)) return;
  if (const std::optional<std::uint64_t> id = IdOf(key)) Take(*id);
}

void BodyCache::NoteRangeDelete(std::string_view from, std::string_view to) {
  std::erase_if(entries_, [&](const Entry& entry) {
    return from < BodyKey(entry.id + 1) && BodyKey(entry.id) < to;
  });
}

}  // namespace beachdb::types
