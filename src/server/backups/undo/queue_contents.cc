#include "undo/queue_contents.h"

#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "types/receipt.h"

namespace beachdb::undo {
namespace {

Status VisitListWithJobs(const types::Contents& list, const std::vector<types::Receipt>& receipts,
                         const types::RowVisitor& visit) {
  std::vector<std::string_view> left;
  std::vector<std::string_view> right;  // The outermost element comes first in both.
  for (const types::Receipt& receipt : receipts) {
    for (const types::Receipt::Element& element : receipt.elements)
      (receipt.end == types::ListEnd::kLeft ? left : right).push_back(element.name);
  }
  bool wants_more = true;
  const auto send = [&](types::Row row) -> Result<bool> {
    ASSIGN_OR_RETURN(wants_more, visit(row));
    return wants_more;
  };
  for (auto job = left.begin(); wants_more && job != left.end(); ++job)
    RETURN_IF_ERROR(send({&*job, 1}));
  if (wants_more) RETURN_IF_ERROR(list.visit(send));
  for (auto job = right.rbegin(); wants_more && job != right.rend(); ++job)
    RETURN_IF_ERROR(send({&*job, 1}));
  return OkStatus();
}

// A member that was added again keeps its new score.
Status VisitSetWithJobs(const types::Contents& set, const std::vector<types::Receipt>& receipts,
                        const types::RowVisitor& visit) {
  std::map<std::string_view, double> missing;
  for (const types::Receipt& receipt : receipts) {
    for (const types::Receipt::Element& element : receipt.elements)
      missing[element.name] = element.score;
  }
  bool wants_more = true;
  RETURN_IF_ERROR(set.visit([&](types::Row row) -> Result<bool> {
    missing.erase(row[0]);
    ASSIGN_OR_RETURN(wants_more, visit(row));
    return wants_more;
  }));
  const bool has_scores = receipts.front().type == types::Type::kSortedSet;
  for (auto job = missing.begin(); wants_more && job != missing.end(); ++job) {
    const std::string score = fmt::format("{}", job->second);
    const std::string_view row[] = {job->first, score};
    ASSIGN_OR_RETURN(wants_more, visit(types::Row(row, has_scores ? 2 : 1)));
  }
  return OkStatus();
}

}  // namespace

Result<types::Contents> WithReturnedJobs(const types::Contents& queue, bool exists,
                                         std::span<const std::string> receipts) {
  if (receipts.empty()) return queue;
  std::vector<types::Receipt> decoded;
  for (const std::string& bytes : receipts) {
    ASSIGN_OR_RETURN(types::Receipt receipt, types::DecodeReceipt(bytes));
    decoded.push_back(std::move(receipt));
  }
  types::Contents all =
      exists ? queue : types::Contents{decoded.back().type, decoded.back().expires_at_ms};
  for (const types::Receipt& receipt : decoded) {
    if (receipt.type == all.type) continue;
    return Error(Code::kInvalidArgument,
                 "the jobs of its receipts do not fit the type of the key: restore --from with "
                 "beach backup restore, and read them with BEACH.RECEIPTS");
  }
  all.visit = [queue, jobs = std::move(decoded)](const types::RowVisitor& visit) {
    return jobs.front().type == types::Type::kList ? VisitListWithJobs(queue, jobs, visit)
                                                   : VisitSetWithJobs(queue, jobs, visit);
  };
  return all;
}

}  // namespace beachdb::undo
