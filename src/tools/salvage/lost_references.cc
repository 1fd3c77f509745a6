#include "tools/salvage/lost_references.h"

#include <algorithm>
#include <utility>

namespace beachdb::tools {

LostReferenceSearch::LostReferenceSearch(std::vector<LostReferences> parts)
    : ahead_(std::move(parts)) {
  std::sort(ahead_.begin(), ahead_.end(),
            [](const LostReferences& a, const LostReferences& b) { return b.from < a.from; });
}

bool LostReferenceSearch::Covers(std::string_view key, Seqno seqno) {
  for (; !ahead_.empty() && ahead_.back().from <= key; ahead_.pop_back()) {
    current_.push_back(std::move(ahead_.back()));
  }
  std::erase_if(current_, [key](const LostReferences& part) { return part.to && *part.to < key; });
  return std::any_of(current_.begin(), current_.end(), [seqno](const LostReferences& part) {
    return part.seqnos.smallest <= seqno && seqno <= part.seqnos.largest;
  });
}

}  // namespace beachdb::tools
