#include "sstable/part_rules.h"

#include <atomic>

namespace beachdb {
namespace {

constinit std::atomic<int> tiny_parts_scopes{0};

}  // namespace

PartRules PartRules::Current() {
  if (tiny_parts_scopes.load(std::memory_order_relaxed) == 0) return {};
  return {.part_size = 64, .resident_max = 0, .reduction_min = 0, .always = true};
}

ScopedTinyParts::ScopedTinyParts() { ++tiny_parts_scopes; }
ScopedTinyParts::~ScopedTinyParts() { --tiny_parts_scopes; }

}  // namespace beachdb
