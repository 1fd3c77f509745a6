#include "rdb_keys/open_jobs.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"
#include "service/jobs/libraries.h"
#include "types/receipt.h"

namespace beachdb::rdb_keys {
namespace {

using JobNames = std::multiset<std::string, std::less<>>;

// The contents of one queue together with the jobs of its receipts.
class RefilledQueue {
 public:
  RefilledQueue(const OpenJobs::ReceiptReader& read, std::string_view name,
                const types::Contents* stored)
      : read_(read), name_(name), exists_(stored != nullptr) {
    if (exists_) stored_ = *stored;
  }

  // Takes the receipts that can return. `numbers` must be ascending. Returns the jobs that a worker
  // of RQ may have moved.
  Result<JobNames> AddReceipts(const std::vector<std::uint64_t>& numbers);
  types::Contents contents() const {
    return {stored_.type, stored_.expires_at_ms, [this](const types::RowVisitor& visit) {
              return stored_.type == types::Type::kList ? VisitList(visit) : VisitMembers(visit);
            }};
  }

 private:
  // Returns a receipt whose views point into `bytes`.
  Result<types::Receipt> Read(std::uint64_t number, std::string& bytes) const {
    ASSIGN_OR_RETURN(bytes, read_(name_, number));
    return types::DecodeReceipt(bytes);
  }
  // Visits the elements of one receipt from left to right, and returns whether to continue.
  Result<bool> VisitElements(std::uint64_t number, const types::RowVisitor& visit) const;
  Status VisitList(const types::RowVisitor& visit) const;
  Status VisitMembers(const types::RowVisitor& visit) const;

  const OpenJobs::ReceiptReader& read_;
  const std::string_view name_;
  const bool exists_;
  types::Contents stored_;
  // The receipts of the right end of a list, and all others. The newest one comes first.
  std::vector<std::uint64_t> right_, left_;
};

Result<JobNames> RefilledQueue::AddReceipts(const std::vector<std::uint64_t>& numbers) {
  JobNames moved;
  std::string bytes;
  for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
    ASSIGN_OR_RETURN(const types::Receipt receipt, Read(*number, bytes));
    if (!exists_ && number == numbers.rbegin()) stored_ = {receipt.type, receipt.expires_at_ms};
    if (receipt.type != stored_.type) continue;
    if (std::uint64_t& ms = stored_.expires_at_ms; !exists_ && ms != 0)
      ms = receipt.expires_at_ms == 0 ? 0 : std::max(ms, receipt.expires_at_ms);
    const bool is_right =
        receipt.type == types::Type::kList && receipt.end == types::ListEnd::kRight;
    (is_right ? right_ : left_).push_back(*number);
    if (receipt.type == types::Type::kList && receipt.elements.size() == 1 &&
        service::IsQueueOfRq(service::ClientKey(receipt.queue)))
      moved.emplace(receipt.elements.front().name);
  }
  return moved;
}

Result<bool> RefilledQueue::VisitElements(std::uint64_t number,
                                          const types::RowVisitor& visit) const {
  std::string bytes;
  ASSIGN_OR_RETURN(types::Receipt receipt, Read(number, bytes));
  if (receipt.end == types::ListEnd::kRight) std::ranges::reverse(receipt.elements);
  for (const types::Receipt::Element& element : receipt.elements) {
    ASSIGN_OR_RETURN(const bool goes_on, visit({&element.name, 1}));
    if (!goes_on) return false;
  }
  return true;
}

// The jobs of the oldest receipt are the outermost.
Status RefilledQueue::VisitList(const types::RowVisitor& visit) const {
  bool goes_on = true;
  for (auto number = left_.rbegin(); number != left_.rend(); ++number) {
    ASSIGN_OR_RETURN(goes_on, VisitElements(*number, visit));
    if (!goes_on) return OkStatus();
  }
  RETURN_IF_ERROR(stored_.visit([&](types::Row row) -> Result<bool> {
    ASSIGN_OR_RETURN(goes_on, visit(row));
    return goes_on;
  }));
  for (auto number = right_.begin(); number != right_.end() && goes_on; ++number) {
    ASSIGN_OR_RETURN(goes_on, VisitElements(*number, visit));
  }
  return OkStatus();
}

// A member that was added again appears once, with its latest score.
Status RefilledQueue::VisitMembers(const types::RowVisitor& visit) const {
  std::map<std::string, double, std::less<>> missing;
  std::string bytes;
  for (const std::uint64_t number : left_) {
    ASSIGN_OR_RETURN(const types::Receipt receipt, Read(number, bytes));
    for (const auto& [name, score] : receipt.elements) missing.emplace(name, score);
  }
  bool goes_on = true;
  RETURN_IF_ERROR(stored_.visit([&](types::Row row) -> Result<bool> {
    if (const auto member = missing.find(row[0]); member != missing.end()) missing.erase(member);
    ASSIGN_OR_RETURN(goes_on, visit(row));
    return goes_on;
  }));
  for (auto member = missing.begin(); member != missing.end() && goes_on; ++member) {
    const std::string score = fmt::format("{}", member->second);
    const std::string_view row[] = {member->first, score};
    ASSIGN_OR_RETURN(goes_on, visit(types::Row(row, stored_.type == types::Type::kSet ? 1 : 2)));
  }
  return OkStatus();
}

// Returns the list without one occurrence of each of the jobs.
types::Contents WithoutJobs(const types::Contents& list, const JobNames& jobs) {
  return {list.type, list.expires_at_ms,
          [visit_all = list.visit, jobs](const types::RowVisitor& visit) {
            JobNames left = jobs;
            return visit_all([&](types::Row row) -> Result<bool> {
              const auto job = left.find(row[0]);
              if (job == left.end()) return visit(row);
              left.erase(job);
              return true;
            });
          }};
}

}  // namespace

Status VisitReceipts(types::Records& records, const service::KeyRange& range,
                     const ReceiptVisitor& visit) {
  ASSIGN_OR_RETURN(const bool has_counter, types::HasReceiptCounter(records));
  if (!has_counter) return OkStatus();
  return records.Scan(
      range.from, range.to, ScanOrder::kForward, [&](const types::Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(const std::uint64_t number, types::NumberOfReceipt(record.key));
        const Result<types::Receipt> receipt = types::DecodeReceipt(record.value);
        if (receipt.ok() && service::IsClientKey(receipt->queue))
          return visit(number, receipt->queue, record.value.size());
        return Error(Code::kCorruption,
                     fmt::format("receipt {} of database {} is damaged: delete it with "
                                 "BEACH.RECEIPTS DROP",
                                 number, types::DatabaseOfReceipt(record.key)));
      });
}

Result<OpenJobs> OpenJobs::Of(types::Records& records) {
  OpenJobs jobs([&records](std::string_view queue, std::uint64_t number) -> Result<std::string> {
    std::string bytes;
    RETURN_IF_ERROR(records.Get(types::ReceiptKey(service::DatabaseOf(queue), number), bytes));
    return bytes;
  });
  RETURN_IF_ERROR(
      VisitReceipts(records, {types::ReceiptKey(0, 0), std::string(types::kReceiptsEnd)},
                    [&jobs](std::uint64_t number, std::string_view queue, std::size_t /*bytes*/) {
                      jobs.Add(queue, number);
                      return true;
                    }));
  return jobs;
}

void OpenJobs::Add(std::string_view queue, std::uint64_t number) {
  numbers_[std::string(queue)].push_back(number);
}

OpenJobs OpenJobs::Take(const service::KeyRange& range) {
  OpenJobs part(read_);
  auto next = numbers_.lower_bound(range.from);
  while (next != numbers_.end() && (range.to.empty() || next->first < range.to))
    part.numbers_.insert(numbers_.extract(next++));
  return part;
}

Status OpenJobs::WriteFirst(const types::Contents* stored, const QueueWriter& write) {
  const auto first = numbers_.extract(numbers_.begin());
  RefilledQueue queue(read_, first.key(), stored);
  ASSIGN_OR_RETURN(JobNames moved, queue.AddReceipts(first.mapped()));
  if (!moved.empty())
    moved_[first.key() + std::string(service::kRqIntermediateSuffix)] = std::move(moved);
  return write(first.key(), queue.contents());
}

Result<bool> OpenJobs::WriteUpTo(types::Records& records, const types::Record& stored,
                                 const QueueWriter& write) {
  while (!empty() && numbers_.begin()->first < stored.key)
    RETURN_IF_ERROR(WriteFirst(nullptr, write));
  const bool has_receipts = !empty() && numbers_.begin()->first == stored.key;
  const auto moved = moved_.find(stored.key);
  if (!has_receipts && moved == moved_.end()) return false;
  ASSIGN_OR_RETURN(types::Contents contents, types::ContentsOf(records, stored));
  if (contents.type < types::Type::kList || contents.type > types::Type::kSortedSet) {
    if (has_receipts) numbers_.erase(numbers_.begin());
    return false;
  }
  if (moved != moved_.end() && contents.type == types::Type::kList)
    contents = WithoutJobs(contents, moved->second);
  if (has_receipts) {
    RETURN_IF_ERROR(WriteFirst(&contents, write));
    return true;
  }
  bool has_rows = false;
  RETURN_IF_ERROR(contents.visit([&has_rows](types::Row /*row*/) -> Result<bool> {
    has_rows = true;
    return false;
  }));
  if (has_rows) RETURN_IF_ERROR(write(stored.key, contents));
  return true;
}

Status OpenJobs::WriteRest(const QueueWriter& write) {
  while (!empty()) RETURN_IF_ERROR(WriteFirst(nullptr, write));
  return OkStatus();
}

}  // namespace beachdb::rdb_keys
