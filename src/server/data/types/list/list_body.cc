#include "types/list/list_body.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/try.h"
#include "types/list/list_runs.h"

namespace beachdb::types::list_body {
namespace {

using Run = ListRuns::Run;

// Up to this many elements are read by lookups, which are cheaper than starting a scan.
constexpr std::uint64_t kLookupsMax = 8;
// Fewer elements are deleted singly, because many range deletes slow down all readers.
constexpr std::uint64_t kRangeDeleteMin = Collection::kFewRecords;

PartKey ElementKey(const Collection& list, std::uint64_t number) {
  PartKey key(list.metadata.id, Part::kListElements);
  key.AppendNumber(number);
  return key;
}

// Reads the elements of runs in one direction. Runs that only a few removed elements separate share
// one scan.
class RunReader {
 public:
  RunReader(const Collection& list, ListEnd from, const ListVisitor& visit)
      : list_(list), is_forward_(from == ListEnd::kLeft), visit_(visit) {}

  // Takes the next run, and returns whether the visitor wants more.
  Result<bool> Add(Run run) {
    if (size_ > 0 && !MayJoin(run)) RETURN_IF_ERROR(Read());
    if (!wants_more_) return false;
    runs_[size_++] = run;
    unread_ += run.count;
    return true;
  }

  // Visits the elements of the runs that are left.
  Status Read() {
    if (size_ > 0) RETURN_IF_ERROR(unread_ <= kLookupsMax ? LookUp() : Scan());
    if (wants_more_ && unread_ > 0) return list_.Damaged("an element is missing");
    size_ = current_ = 0;
    return OkStatus();
  }

 private:
  // The numbers between two adjacent runs of pushed elements belong to no element.
  bool MayJoin(Run run) const {
    constexpr std::uint64_t kGapMax = 8;
    const Run last = runs_[size_ - 1];
    const std::uint64_t gap = is_forward_ ? run.number - last.end() : last.number - run.end();
    return size_ < runs_.size() && last.is_pushed() && run.is_pushed() && gap <= kGapMax;
  }

  std::uint64_t NextNumber() const {
    return is_forward_ ? runs_[current_].number : runs_[current_].end() - 1;
  }
  // REQUIRES: `key` has the prefix of the list's elements.
  bool IsNextKey(std::string_view key) const {
    return key.size() == kPartPrefixSize + sizeof(std::uint64_t) &&
           ReadBigEndian(key.substr(kPartPrefixSize)) == NextNumber();
  }

  // Visits the next element, and returns whether to read another one of these runs.
  Result<bool> Deliver(std::string_view element) {
    Run& run = runs_[current_];
    if (is_forward_) ++run.number;
    if (--run.count == 0) ++current_;
    --unread_;
    ASSIGN_OR_RETURN(wants_more_, visit_(element));
    return wants_more_ && unread_ > 0;
  }

  Status LookUp() {
    std::string element;
    for (bool continues = true; continues;) {
      ASSIGN_OR_RETURN(const bool exists,
                       list_.records().Get(ElementKey(list_, NextNumber()), element));
      if (!exists) break;
      ASSIGN_OR_RETURN(continues, Deliver(element));
    }
    return OkStatus();
  }

  // Both bounds are at living elements, so the scan meets no tombstones of earlier pops.
  Status Scan() {
    const PartKey from = ElementKey(list_, runs_[is_forward_ ? 0 : size_ - 1].number);
    const PartKey to = ElementKey(list_, runs_[is_forward_ ? size_ - 1 : 0].end());
    return list_.records().Scan(from, to, is_forward_ ? ScanOrder::kForward : ScanOrder::kReverse,
                                [this](const Record& record) -> Result<bool> {
                                  if (!IsNextKey(record.key)) return false;
                                  return Deliver(record.value);
                                });
  }

  const Collection& list_;
  const bool is_forward_;
  const ListVisitor& visit_;
  std::array<Run, 16> runs_;  // Each run shrinks as its elements are visited.
  std::size_t size_ = 0;
  std::size_t current_ = 0;
  std::uint64_t unread_ = 0;
  bool wants_more_ = true;
};

Status DeleteAsRange(const Collection& list, Run run) {
  return list.records().DeleteRange(ElementKey(list, run.number), ElementKey(list, run.end()));
}

Status DeleteRun(const Collection& list, Run run) {
  if (run.count >= kRangeDeleteMin) return DeleteAsRange(list, run);
  for (std::uint64_t number = run.number; number < run.end(); ++number)
    RETURN_IF_ERROR(list.records().Delete(ElementKey(list, number)));
  return OkStatus();
}

// Deletes the records of the elements in `range`. The numbers of pushed elements ascend along the
// list, so one range delete covers them all, however many runs they form.
Status DeleteElements(const Collection& list, ListRuns& runs, ListRange range) {
  const bool is_long = range.count >= kRangeDeleteMin;
  Run pushed;
  RETURN_IF_ERROR(runs.Visit(range, ListEnd::kLeft, [&](Run run) -> Result<bool> {
    if (is_long && run.is_pushed()) {
      if (pushed.count == 0) pushed.number = run.number;
      pushed.count = run.end() - pushed.number;
    } else {
      RETURN_IF_ERROR(DeleteRun(list, run));
    }
    return true;
  }));
  return pushed.count == 0 ? OkStatus() : DeleteAsRange(list, pushed);
}

// Checks that no two runs of inserted elements share a number.
Status CheckInsertedRuns(const Collection& list, ListRuns& runs) {
  std::vector<Run> inserted;
  RETURN_IF_ERROR(
      runs.Visit({0, list.metadata.count}, ListEnd::kLeft, [&](Run run) -> Result<bool> {
        if (run.is_pushed()) return true;
        RETURN_IF_ERROR(list.records().Hold(2 * sizeof run));
        inserted.push_back(run);
        return true;
      }));
  std::sort(inserted.begin(), inserted.end(), [](Run a, Run b) { return a.number < b.number; });
  const auto overlap = std::adjacent_find(inserted.begin(), inserted.end(),
                                          [](Run a, Run b) { return a.end() > b.number; });
  return overlap == inserted.end() ? OkStatus() : list.Damaged("two runs share a number");
}

// Checks that the body has as many element records as the metadata says, and otherwise only tree
// nodes.
Status CheckRecordCount(const Collection& list, const ListRuns& runs) {
  const std::string elements = list.KeyOf(Part::kListElements);
  const std::string nodes = list.KeyOf(Part::kTreeNodes);
  std::uint64_t count = 0;
  RETURN_IF_ERROR(list.records().Scan(BodyKey(list.metadata.id), BodyKey(list.metadata.id + 1),
                                      ScanOrder::kForward,
                                      [&](const Record& record) -> Result<bool> {
                                        if (runs.has_tree() && record.key.starts_with(nodes))
                                          return true;
                                        if (!record.key.starts_with(elements))
                                          return list.Damaged("its body has a stray record");
                                        ++count;
                                        return true;
                                      }));
  return count == list.metadata.count ? OkStatus()
                                      : list.Damaged("its element records do not match its count");
}

}  // namespace

Status Visit(const Collection& list, ListRange range, ListEnd from, const ListVisitor& visit) {
  Collection copy = list;  // ListRuns takes a mutable collection, even if it only reads.
  ListRuns runs(copy);
  RETURN_IF_ERROR(runs.Load());
  RunReader reader(list, from, visit);
  RETURN_IF_ERROR(runs.Visit(range, from, [&reader](Run run) { return reader.Add(run); }));
  return reader.Read();
}

Status Push(Collection& list, ListEnd end, ListElements elements) {
  ListRuns runs(list);
  if (list.metadata.count > 0) RETURN_IF_ERROR(runs.Load());
  ASSIGN_OR_RETURN(const Run added, runs.Push(end, elements.size()));
  for (std::size_t i = 0; i < elements.size(); ++i) {
    const std::uint64_t number = end == ListEnd::kLeft ? added.end() - 1 - i : added.number + i;
    RETURN_IF_ERROR(list.Put(ElementKey(list, number), elements[i]));
  }
  return runs.Store();
}

Status Insert(Collection& list, std::uint64_t index, std::string_view element) {
  ListRuns runs(list);
  RETURN_IF_ERROR(runs.Load());
  ASSIGN_OR_RETURN(const std::uint64_t number, runs.Insert(index));
  RETURN_IF_ERROR(list.Put(ElementKey(list, number), element));
  return runs.Store();
}

Status Set(Collection& list, std::uint64_t index, std::string_view element) {
  ListRuns runs(list);
  RETURN_IF_ERROR(runs.Load());
  ASSIGN_OR_RETURN(const std::uint64_t number, runs.NumberAt(index));
  return list.Put(ElementKey(list, number), element);
}

Status Erase(Collection& list, std::span<const ListRange> ranges) {
  ListRuns runs(list);
  RETURN_IF_ERROR(runs.Load());
  // Going from right to left keeps the indexes of the remaining ranges valid.
  for (std::size_t i = ranges.size(); i-- > 0;) {
    RETURN_IF_ERROR(DeleteElements(list, runs, ranges[i]));
    RETURN_IF_ERROR(runs.Erase(ranges[i]));
  }
  return runs.Store();
}

Status CopyWithout(Collection& list, std::span<const ListRange> ranges) {
  const Collection old = list;
  RETURN_IF_ERROR(list.AddBody());
  list.metadata.count = 0;
  std::uint64_t next = 0;
  const ListVisitor copy = [&](std::string_view element) -> Result<bool> {
    const std::uint64_t index = next++;
    if (!ranges.empty() && index == ranges.front().end()) ranges = ranges.subspan(1);
    if (ranges.empty() || index < ranges.front().first)
      RETURN_IF_ERROR(Push(list, ListEnd::kRight, {&element, 1}));
    return true;
  };
  RETURN_IF_ERROR(Visit(old, {0, old.metadata.count}, ListEnd::kLeft, copy));
  return DeleteWholeBody(list.records(), old.metadata.id);
}

Status DeleteIfShort(Collection& list) {
  ListRuns runs(list);
  RETURN_IF_ERROR(runs.Load());
  if (runs.has_tree() || list.metadata.count >= kRangeDeleteMin) return OkStatus();
  RETURN_IF_ERROR(DeleteElements(list, runs, {0, list.metadata.count}));
  RETURN_IF_ERROR(list.records().Delete(OwnerKey(list.metadata.id)));
  list.metadata.id = 0;
  return OkStatus();
}

Status Check(const Collection& list) {
  Collection copy = list;
  ListRuns runs(copy);
  RETURN_IF_ERROR(runs.Load());
  RETURN_IF_ERROR(CheckRecordCount(list, runs));
  RETURN_IF_ERROR(runs.Check());
  RETURN_IF_ERROR(CheckInsertedRuns(list, runs));
  return Visit(list, {0, list.metadata.count}, ListEnd::kLeft,
               [](std::string_view /*element*/) -> Result<bool> { return true; });
}

}  // namespace beachdb::types::list_body
