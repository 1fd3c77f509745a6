#include "types/list/list_runs.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {

Status ListRuns::Load() {
  std::string_view payload = collection_.metadata.payload;
  bool is_valid = GetFixed64(payload, low_) && size() > 0 && size() < kLowestPushed;
  high_ = low_ + size();
  if (is_valid && !payload.empty()) {
    is_valid = GetFixed64(payload, high_) && GetVarint64(payload, next_inserted_);
    if (is_valid) {
      ASSIGN_OR_RETURN(tree_, CountTree::Open(collection_, payload, CountTree::Labels::kUnordered));
      is_valid = tree_->total() == size();
    }
  }
  if (!is_valid || next_inserted_ >= kLowestPushed || low_ < kLowestPushed || low_ > high_)
    return collection_.Damaged("its metadata is malformed");
  return OkStatus();
}

Status ListRuns::Store() {
  // The cursor may be on any run. If that run has all elements, it is the only one.
  if (tree_ && tree_->count() == size()) {
    ASSIGN_OR_RETURN(const Run only, Seek(0));
    if (only.is_pushed()) {
      RETURN_IF_ERROR(tree_->Erase());
      tree_.reset();
      low_ = only.number;
      high_ = only.end();
    }
  }
  std::string& payload = collection_.metadata.payload;
  payload.clear();
  PutFixed64(payload, low_);
  if (!tree_) return OkStatus();
  PutFixed64(payload, high_);
  PutVarint64(payload, next_inserted_);
  tree_->EncodeRoot(payload);
  return OkStatus();
}

Status ListRuns::CreateTree() {
  if (tree_) return OkStatus();
  ASSIGN_OR_RETURN(tree_, CountTree::Open(collection_, {}, CountTree::Labels::kUnordered));
  return tree_->InsertAfter(BigEndian(low_), size());
}

Result<ListRuns::Run> ListRuns::Seek(std::uint64_t index) {
  RETURN_IF_ERROR(tree_->SeekRank(index));
  return CurrentRun();
}

Result<ListRuns::Run> ListRuns::CurrentRun() const {
  if (tree_->label().size() == sizeof(std::uint64_t)) {
    const Run run{ReadBigEndian(tree_->label()), tree_->count()};
    const std::uint64_t lowest = run.is_pushed() ? low_ : 0;
    const std::uint64_t limit = run.is_pushed() ? high_ : next_inserted_;
    if (run.number >= lowest && run.number < limit && run.count <= limit - run.number) return run;
  }
  return collection_.Damaged("a run has numbers that were never assigned");
}

Status ListRuns::Change(Run old, Run run) {
  if (run.number != old.number) RETURN_IF_ERROR(tree_->SetLabel(BigEndian(run.number)));
  return tree_->SetCount(run.count);
}

Status ListRuns::Visit(ListRange range, ListEnd from, const Visitor& visit) {
  if (tree_ && range.count > 0)
    RETURN_IF_ERROR(tree_->SeekRank(from == ListEnd::kLeft ? range.first : range.end() - 1));
  while (range.count > 0) {
    Run run{low_, size()};
    std::uint64_t start = 0;
    if (tree_) {
      ASSIGN_OR_RETURN(run, CurrentRun());
      start = tree_->rank();
    }
    const std::uint64_t first = std::max(start, range.first);
    const std::uint64_t count = std::min(start + run.count, range.end()) - first;
    ASSIGN_OR_RETURN(const bool wants_more, visit({run.number + (first - start), count}));
    if (!wants_more) break;
    if (from == ListEnd::kLeft) range.first += count;
    range.count -= count;
    if (range.count == 0) break;
    bool has_moved = false;
    if (tree_) {
      ASSIGN_OR_RETURN(has_moved, from == ListEnd::kLeft ? tree_->Next() : tree_->Previous());
    }
    if (!has_moved) return collection_.Damaged("its runs have too few elements");
  }
  return OkStatus();
}

Result<std::uint64_t> ListRuns::NumberAt(std::uint64_t index) {
  if (!tree_) return low_ + index;
  ASSIGN_OR_RETURN(const Run run, Seek(index));
  return run.number + (index - tree_->rank());
}

Result<ListRuns::Run> ListRuns::Push(ListEnd end, std::uint64_t count) {
  const bool is_left = end == ListEnd::kLeft;
  Run outer{low_, size()};
  if (tree_) {
    ASSIGN_OR_RETURN(outer, Seek(is_left ? 0 : size() - 1));
  }
  // All numbers beyond the outermost pushed element are free, including those of earlier pops.
  const Run taken = outer.is_pushed() ? outer : Run{low_, high_ - low_};
  const Run added{is_left ? taken.number - count : taken.end(), count};
  if (!added.is_pushed() || added.end() < added.number)
    return collection_.Damaged("it has run out of element numbers");
  if (is_left) {
    low_ = added.number;
  } else {
    high_ = added.end();
  }
  collection_.metadata.count += count;
  if (!tree_) return added;
  if (outer.is_pushed()) {
    RETURN_IF_ERROR(Change(outer, {std::min(outer.number, added.number), outer.count + count}));
  } else {
    const std::string label = BigEndian(added.number);
    RETURN_IF_ERROR(is_left ? tree_->InsertBefore(label, count) : tree_->InsertAfter(label, count));
  }
  return added;
}

Result<std::uint64_t> ListRuns::Insert(std::uint64_t index) {
  RETURN_IF_ERROR(CreateTree());
  ASSIGN_OR_RETURN(const Run before, Seek(index - 1));
  const std::uint64_t kept = index - tree_->rank();
  const std::uint64_t number = next_inserted_++;
  ++collection_.metadata.count;
  if (kept == before.count && before.end() == number) {
    RETURN_IF_ERROR(tree_->SetCount(kept + 1));
    return number;
  }
  if (kept < before.count) RETURN_IF_ERROR(tree_->SetCount(kept));
  RETURN_IF_ERROR(tree_->InsertAfter(BigEndian(number), 1));
  if (kept < before.count)
    RETURN_IF_ERROR(tree_->InsertAfter(BigEndian(before.number + kept), before.count - kept));
  return number;
}

Result<std::uint64_t> ListRuns::EraseStart(ListRange range) {
  ASSIGN_OR_RETURN(const Run run, Seek(range.first));
  const Run left{run.number, range.first - tree_->rank()};
  const std::uint64_t erased = std::min(range.count, run.count - left.count);
  const Run right{left.end() + erased, run.count - left.count - erased};
  if (erased == run.count) return tree_->EraseLeaves(range.count);
  RETURN_IF_ERROR(Change(run, left.count > 0 ? left : right));
  if (left.count > 0 && right.count > 0)
    RETURN_IF_ERROR(tree_->InsertAfter(BigEndian(right.number), right.count));
  return erased;
}

Status ListRuns::JoinAt(std::uint64_t index) {
  ASSIGN_OR_RETURN(const Run left, Seek(index - 1));
  ASSIGN_OR_RETURN(const Run right, Seek(index));
  if (left.end() != right.number) return OkStatus();
  RETURN_IF_ERROR(tree_->Erase());
  RETURN_IF_ERROR(Seek(index - 1));
  return tree_->SetCount(left.count + right.count);
}

Status ListRuns::Erase(ListRange range) {
  const bool is_inside = range.first > 0 && range.end() < size();
  if (is_inside) RETURN_IF_ERROR(CreateTree());
  collection_.metadata.count -= range.count;
  if (!tree_) {
    if (range.first == 0) low_ += range.count;
    high_ = low_ + size();
    return OkStatus();
  }
  while (range.count > 0) {
    ASSIGN_OR_RETURN(const std::uint64_t erased, EraseStart(range));
    range.count -= erased;
  }
  return is_inside ? JoinAt(range.first) : OkStatus();
}

Status ListRuns::Check() {
  if (!tree_) return OkStatus();
  RETURN_IF_ERROR(tree_->Check());
  std::uint64_t next_pushed = low_;
  return Visit({0, size()}, ListEnd::kLeft, [&](Run run) -> Result<bool> {
    if (!run.is_pushed()) return true;
    if (run.number < next_pushed) return collection_.Damaged("its runs are out of order");
    next_pushed = run.end();
    return true;
  });
}

}  // namespace beachdb::types
