#include "tests/engine/metamorphic/comparison.h"

#include "base/hash.h"
#include "base/strings.h"

namespace beachdb::metamorphic {
namespace {

std::string Show(std::string_view bytes) {
  return '"' + EscapeBytes(bytes, 40) + "\" (" + std::to_string(bytes.size()) + " bytes)";
}
std::string ShowValue(const std::optional<std::string>& value) {
  return value ? Show(*value) : "nothing";
}

}  // namespace

void Comparison::Fail(const std::string& what) {
  if (!failed()) outcome_.mismatch = Mismatch{step_, what};
}

bool Comparison::Ok(const Status& status, std::string_view what) {
  if (!status.ok()) Fail(std::string(what) + " failed: " + status.error().ToString());
  return status.ok();
}

void Comparison::Equal(std::uint64_t got, std::uint64_t want, std::string_view what) {
  if (got == want) return;
  Fail(std::string(what) + " is " + std::to_string(got) + ", want " + std::to_string(want));
}

void Comparison::Answer(std::string_view bytes) {
  ++outcome_.answers;
  outcome_.digest = outcome_.digest * 0x9e3779b97f4a7c15 + Hash64(bytes) + 1;
}

void Comparison::Value(const std::string& key, const std::optional<std::string>& got,
                       const std::optional<std::string>& want, std::string_view how) {
  Answer(got ? std::string_view(*got) : std::string_view("\0nothing", 8));
  if (got == want) return;
  Fail(std::string(how) + ' ' + Show(key) + " gave " + ShowValue(got) + ", want " +
       ShowValue(want));
}

void Comparison::Mark(std::string_view key, bool marked, std::string_view value) {
  if (marked == value.ends_with(kMarkSuffix)) return;
  Fail(Show(key) + (marked ? " is marked, want no mark" : " has lost its mark"));
}

void Comparison::Position(const Walk& walk) {
  const Iterator& it = walk.iterator;
  if (!Ok(it.status(), "moving an iterator")) return;
  Answer(it.Valid() ? it.key() : std::string_view());
  if (!walk.Valid()) {
    if (it.Valid()) Fail("an iterator shows " + Show(it.key()) + ", want the end");
    return;
  }
  const auto& [key, value] = walk.want[static_cast<std::size_t>(walk.at)];
  if (!it.Valid()) return Fail("an iterator is at its end, want " + Show(key));
  if (it.key() != key) return Fail("an iterator shows " + Show(it.key()) + ", want " + Show(key));
  Answer(it.value());
  if (it.value() == value) return Mark(key, it.marked(), value);
  Fail("an iterator at " + Show(key) + " gave " + Show(it.value()) + ", want " + Show(value));
}

void Comparison::All(Walk walk, Way way) {
  const bool reverse = way == Way::kReverse;
  walk.at = reverse ? walk.size() - 1 : 0;
  reverse ? walk.iterator.SeekToLast() : walk.iterator.SeekToFirst();
  Position(walk);
  while (!failed() && walk.Valid()) {
    reverse ? walk.iterator.Prev() : walk.iterator.Next();
    walk.at += reverse ? -1 : 1;
    Position(walk);
  }
}

void Comparison::AllKeys(Walk walk, Way way) {
  const bool reverse = way == Way::kReverse;
  Iterator& it = walk.iterator;
  it.SkipValues();
  reverse ? it.SeekToLast() : it.SeekToFirst();
  for (walk.at = reverse ? walk.size() - 1 : 0; walk.Valid(); walk.at += reverse ? -1 : 1) {
    const auto& [key, value] = walk.want[static_cast<std::size_t>(walk.at)];
    if (!it.Valid() || it.key() != key) return Fail("a scan of keys misses " + Show(key));
    Mark(key, it.marked(), value);
    if (it.value() != value && (it.marked() || !it.value().empty())) {
      return Fail("a scan of keys gave " + Show(it.value()) + " for " + Show(key));
    }
    reverse ? it.Prev() : it.Next();
  }
  if (Ok(it.status(), "a scan of keys") && it.Valid()) {
    Fail("a scan of keys shows " + Show(it.key()) + ", want the end");
  }
}

void Comparison::AllInMemory(Walk walk, Way way) {
  const bool reverse = way == Way::kReverse;
  Iterator& it = walk.iterator;
  const auto is_busy = [&] {
    return !it.Valid() && !it.status().ok() && it.status().error().code() == Code::kBusy;
  };
  Comparison uncounted;
  walk.at = reverse ? walk.size() - 1 : 0;
  reverse ? it.SeekToLast() : it.SeekToFirst();
  while (!is_busy()) {
    uncounted.Position(walk);
    if (uncounted.failed()) return Fail("in memory only, " + uncounted.outcome_.mismatch->what);
    if (!walk.Valid()) return;
    reverse ? it.Prev() : it.Next();
    walk.at += reverse ? -1 : 1;
  }
}

}  // namespace beachdb::metamorphic
