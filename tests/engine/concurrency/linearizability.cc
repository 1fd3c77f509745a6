#include "tests/engine/concurrency/linearizability.h"

#include <algorithm>
#include <string>
#include <unordered_set>
#include <utility>

namespace beachdb::concurrency {
namespace {

constexpr std::size_t kEnd = SIZE_MAX;

// Searches for a linearization by backtracking. It keeps the remaining call and return events in a
// linked list ordered by time. Entry 0 is the head of the list.
class Search {
 public:
  explicit Search(std::vector<KeyOp> ops) : ops_(std::move(ops)), done_(ops_.size() / 8 + 1, '\0') {
    std::vector<std::pair<std::uint64_t, Entry>> order;
    for (std::size_t i = 0; i < ops_.size(); ++i) {
      order.push_back({ops_[i].called, {.op = i, .call = true}});
      if (ops_[i].returned == kNever) continue;
      order.push_back({ops_[i].returned, {.op = i, .call = false}});
      ++waiting_;
    }
    std::stable_sort(order.begin(), order.end(),
                     [](const auto& a, const auto& b) { return a.first < b.first; });
    entries_.resize(1);
    return_of_.assign(ops_.size(), kEnd);
    for (auto& [time, entry] : order) {
      if (!entry.call) return_of_[entry.op] = entries_.size();
      entries_.push_back(entry);
    }
    for (std::size_t i = 0; i < entries_.size(); ++i) {
      entries_[i].before = i - 1;
      entries_[i].next = i + 1 < entries_.size() ? i + 1 : kEnd;
    }
  }

  bool Run() {
    std::size_t at = entries_[0].next;
    while (waiting_ > 0) {
      if (at != kEnd && entries_[at].call) {
        at = Happen(at) ? entries_[0].next : entries_[at].next;
        continue;
      }
      // This is the return of an operation that has not been linearized yet, so backtrack.
      if (chosen_.empty()) return false;
      at = entries_[Undo()].next;
    }
    return true;
  }

 private:
  struct Entry {
    std::size_t op = 0;
    bool call = false;
    std::size_t before = 0;
    std::size_t next = kEnd;
  };
  struct Choice {
    std::size_t entry;
    std::uint64_t value_before;
  };

  bool CanHappen(const KeyOp& op) const {
    switch (op.kind) {
      case KeyOp::Kind::kRead:
        return value_ == op.value;
      case KeyOp::Kind::kWrite:
        return true;
      case KeyOp::Kind::kReplace:
        return value_ == op.found;
      case KeyOp::Kind::kRefused:
        return value_ != op.found;
    }
    return false;
  }

  // Tries to linearize the operation whose call is entry `at`. Returns false if the current value
  // does not allow it, or if the resulting state has already been visited.
  bool Happen(std::size_t at) {
    const KeyOp& op = ops_[entries_[at].op];
    if (!CanHappen(op)) return false;
    const std::uint64_t left = op.kind == KeyOp::Kind::kRefused ? value_ : op.value;
    Flip(entries_[at].op);
    if (!seen_.insert(done_ + std::to_string(left)).second) {
      Flip(entries_[at].op);
      return false;
    }
    chosen_.push_back({at, value_});
    value_ = left;
    Unlink(at);
    if (const std::size_t end = return_of_[entries_[at].op]; end != kEnd) {
      Unlink(end);
      --waiting_;
    }
    return true;
  }

  std::size_t Undo() {
    const Choice choice = chosen_.back();
    chosen_.pop_back();
    value_ = choice.value_before;
    const std::size_t op = entries_[choice.entry].op;
    Flip(op);
    if (return_of_[op] != kEnd) {
      Relink(return_of_[op]);
      ++waiting_;
    }
    Relink(choice.entry);
    return choice.entry;
  }

  void Flip(std::size_t op) {
    done_[op / 8] = static_cast<char>(done_[op / 8] ^ static_cast<char>(1 << (op % 8)));
  }
  void Unlink(std::size_t at) {
    entries_[entries_[at].before].next = entries_[at].next;
    if (entries_[at].next != kEnd) entries_[entries_[at].next].before = entries_[at].before;
  }
  // Puts an entry back into the list. Entries must be relinked in the reverse order of Unlink, so
  // that their stored neighbours are still correct.
  void Relink(std::size_t at) {
    entries_[entries_[at].before].next = at;
    if (entries_[at].next != kEnd) entries_[entries_[at].next].before = at;
  }

  const std::vector<KeyOp> ops_;
  std::vector<Entry> entries_;
  // The entry of each operation's return, or kEnd if it never returned.
  std::vector<std::size_t> return_of_;
  std::size_t waiting_ = 0;  // operations that returned but are not linearized yet
  std::uint64_t value_ = 0;
  std::string done_;  // a bitmap of the linearized operations
  std::vector<Choice> chosen_;
  std::unordered_set<std::string> seen_;
};

}  // namespace

bool IsLinearizable(std::vector<KeyOp> ops) { return Search(std::move(ops)).Run(); }

}  // namespace beachdb::concurrency
