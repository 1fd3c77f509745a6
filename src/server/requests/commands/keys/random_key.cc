// Implements RANDOMKEY.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/try.h"
#include "commands/keys/key_scan.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/expired_hashes.h"

namespace beachdb::service {
namespace {

// Works like KeyIterator on the sequencer, where it also sees the writes of the current turn. Each
// move is a scan of its own.
class TurnKeyIterator {
 public:
  TurnKeyIterator(Call& call, KeyRange range, ScanOrder order)
      : call_(call), rest_(std::move(range)) {
    ReadFirst(order);
  }

  bool Valid() const { return valid_; }
  // REQUIRES: the order is ascending.
  void Next() { Seek(key_ + '\0'); }
  void Seek(std::string_view key) {
    rest_.from = key;
    ReadFirst(ScanOrder::kForward);
  }
  std::string_view key() const { return key_; }
  Status status() const { return status_; }

 private:
  void ReadFirst(ScanOrder order) {
    valid_ = false;
    const types::RecordVisitor take_first = [this](const types::Record& record) -> Result<bool> {
      key_ = record.key;
      valid_ = true;
      return false;
    };
    status_ = ScanInTurn(call_, rest_, order, types::ScanValues::kSkip, take_first);
  }

  Call& call_;
  KeyRange rest_;
  std::string key_;
  bool valid_ = false;
  Status status_;
};

// A cluster's database hides keys only up to the logged time. A turn's scan hides the others
// itself.
bool IsAtHiddenKey(Call& call, const KeyIterator& keys) {
  const Iterator& at = keys.at();
  return !call.shard().Owns(at.key()) ||
         HasKeyExpired(call, {at.key(), at.value(), at.expires_at_ms(), at.marked()});
}
bool IsAtHiddenKey(Call& /*call*/, const TurnKeyIterator& /*keys*/) { return false; }

// Replies with a shard's first key, or with a null if too many foreign keys come before it.
class FirstOwnKey final : public KeyScan {
 public:
  explicit FirstOwnKey(Call& call)
      : KeyScan(call.db(), call.command.database, {KeyRange()}, ScanOrder::kForward,
                types::ScanValues::kSkip) {}

 private:
  Result<Step> Visit(Call& /*call*/, const types::Record& /*at*/) override {
    is_found_ = true;
    return Step::kStop;
  }
  Step PassForeignKey(Call& /*call*/) override {
    return ++foreign_keys_ < KeyCounts::kKeysCountedMax ? Step::kNext : Step::kStop;
  }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    return Call::Replied(is_found_ && next ? call.reply.Bytes(*next) : call.reply.Null());
  }

  bool is_found_ = false;
  std::uint64_t foreign_keys_ = 0;
};

// Picks a random key without reading all keys. It treats the keys as a trie, descends into a random
// branch until few keys remain, and picks one of them. If large values use up the work limit first,
// it returns one of the keys that it has seen so far. open(range, order) returns an iterator.
template <typename Open>
Status ReplyRandomKey(Call& call, Open open) {
  constexpr std::uint64_t kCandidates = 128;
  const std::uint64_t work_end = call.work() + 16 * kSliceWork;
  Random random(call.service.environment.Seed());
  std::optional<std::string> chosen;
  for (std::string prefix; call.work() < work_end;) {
    const KeyRange range = KeyRange::OfPrefix(prefix);
    auto few = open(range, ScanOrder::kForward);
    for (std::uint64_t seen = 0;
         few.Valid() && (seen == 0 || (seen < kCandidates && call.work() < work_end)); few.Next()) {
      if ((random.OneIn(++seen) || !chosen) && !IsAtHiddenKey(call, few)) chosen = few.key();
    }
    RETURN_IF_ERROR(few.status());
    if (!few.Valid() || call.work() >= work_end) break;

    auto branch = open(range, ScanOrder::kForward);
    RETURN_IF_ERROR(branch.status());
    const auto last = open(range, ScanOrder::kReverse);
    RETURN_IF_ERROR(last.status());
    if (!branch.Valid() || !last.Valid() || branch.key() == last.key()) break;
    const std::string_view first = branch.key();
    const auto depth = static_cast<std::size_t>(
        std::mismatch(first.begin(), first.end(), last.key().begin(), last.key().end()).first -
        first.begin());
    // The loop below picks a random group of keys by the byte that follows their common prefix. A
    // key that equals the prefix has no such byte, so skip it.
    if (first.size() == depth) branch.Next();
    for (std::uint64_t seen = 0; branch.Valid() && call.work() < work_end;) {
      const KeyRange child = KeyRange::OfPrefix(branch.key().substr(0, depth + 1));
      if (random.OneIn(++seen)) prefix = child.from;
      if (child.to.empty()) break;
      branch.Seek(child.to);
    }
    RETURN_IF_ERROR(branch.status());
  }
  // The descent may have met only foreign keys.
  if (!chosen && call.shard().layout) return call.RunInSlices(std::make_unique<FirstOwnKey>(call));
  return Call::Replied(chosen ? call.reply.Bytes(*chosen) : call.reply.Null());
}

Status RandomKey(Call& call) {
  if (call.in_turn()) {
    return ReplyRandomKey(call, [&](const KeyRange& range, ScanOrder order) {
      return TurnKeyIterator(call, range, order);
    });
  }
  const Snapshot state = call.db()->GetSnapshot();
  return ReplyRandomKey(call, [&](const KeyRange& range, ScanOrder order) {
    return KeyIterator(*call.db(), state, call.command.database, range, order,
                       types::ScanValues::kSkip, call.work());
  });
}

}  // namespace

std::span<const CommandRow> RandomKeyCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "randomkey",
        .arity = 1,
        .route = kScan,
        .run = RandomKey,
        .flags = kReadsAllKeys | kInMulti},
       {.summary = "Picks one of the keys at random.",
        .cost = "Up to 256 seeks for each branching point of the key's prefix",
        .flags = kDocReads}},
  };
  return kCommands;
}

}  // namespace beachdb::service
