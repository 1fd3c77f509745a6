#include "service/jobs/job_records.h"

#include <algorithm>
#include <string>

#include "base/hash.h"
#include "base/try.h"
#include "service/call.h"
#include "types/receipt.h"

namespace beachdb::service {
namespace {

std::uint64_t IdentityInDatabase(std::uint64_t identity, int database) {
  return identity + 2 * static_cast<std::uint64_t>(database);
}

}  // namespace

// ---- the map ------------------------------------------------------------------------------------

// A follower may answer the pop before this node has applied it, so the entry cannot wait for that.
void JobRecords::Add(const Call& call, std::uint64_t number, std::string_view queue,
                     const ElementTraits& job) {
  Insert(number, queue, job);
  call.OnRollback([this, number] { Remove(number); });
}

void JobRecords::Insert(std::uint64_t number, std::string_view queue, const ElementTraits& job) {
  const std::uint64_t identity = IdentityInDatabase(job.identity, DatabaseOf(queue));
  if (!jobs_.emplace(number, Job{identity, Hash64(queue), job.recording == Recording::kUsual})
           .second)
    return;
  by_identity_.emplace(identity, number);
  if (jobs_.size() > kReceiptsMax) Remove(jobs_.begin()->first);
}

std::optional<JobRecords::Job> JobRecords::Remove(std::uint64_t number) {
  const auto node = jobs_.extract(number);
  if (node.empty()) return std::nullopt;
  by_identity_.erase({node.mapped().identity, number});
  return node.mapped();
}

void JobRecords::Invalidate() {
  jobs_.clear();
  by_identity_.clear();
  loaded_.reset();
}

// The scan runs on the sequencer, and a busy server has millions of deleted receipts. It therefore
// covers only the latest numbers, which suffices because a record follows its pop at once.
Status JobRecords::Load(const Call& call) {
  constexpr std::size_t kBytesMax = 64u << 20;
  const int database = call.command.database;
  if (loaded_[database]) return OkStatus();
  ASSIGN_OR_RETURN(const auto counter, call.db()->Get(types::kLastReceiptKey));
  std::uint64_t last = 0;
  if (counter) {
    ASSIGN_OR_RETURN(last, types::DecodeLastReceipt(*counter));
  }
  const std::string from =
      types::ReceiptKey(database, last - std::min<std::uint64_t>(last, kReceiptsMax));
  const std::string to = types::ReceiptKey(database, last + 1);
  Iterator at = call.db()->NewIterator(ScanOptions{.lower = from, .upper = to});
  std::size_t bytes = 0;
  for (at.SeekToLast(); at.Valid() && bytes < kBytesMax; at.Prev()) {
    bytes += at.value().size();
    const Result<std::uint64_t> number = types::NumberOfReceipt(at.key());
    const Result<types::Receipt> receipt = types::DecodeReceipt(at.value());
    // The returner reports damaged receipts.
    if (!number.ok() || !receipt.ok() || receipt->elements.size() != 1 ||
        !IsClientKey(receipt->queue) || !call.shard().Owns(receipt->queue))
      continue;
    const ElementTraits job =
        Recognize(ClientKey(receipt->queue), receipt->type, receipt->elements.front().name);
    if (job.identity != 0) Insert(*number, receipt->queue, job);
  }
  RETURN_IF_ERROR(at.status());
  loaded_.set(database);
  return OkStatus();
}

// ---- records ------------------------------------------------------------------------------------

Status JobRecords::EndReceipt(Call& call) {
  const std::optional<std::uint64_t> identity = FindJobRecord(*call.command.spec, call.args);
  if (!identity) return OkStatus();
  RETURN_IF_ERROR(Load(call));
  const int database = call.command.database;
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> number,
                   FindOnlyReceipt(call, IdentityInDatabase(*identity, database)));
  if (!number) return OkStatus();
  call.AfterCommit([this, number = *number, &node = call.service.jobs] {
    // A few jobs that wait unread for the hold time do not show that the records have stopped.
    constexpr int kMissesAfterRecord = 4;
    if (const std::optional<Job> job = Remove(number); job && job->shows_setting)
      SetMissesLeft(job->queue, kMissesAfterRecord);
    node.confirmed.Add();
  });
  return call.Delete(types::ReceiptKey(database, *number));
}

Result<std::optional<std::uint64_t>> JobRecords::FindOnlyReceipt(Call& call,
                                                                 std::uint64_t identity) {
  constexpr int kCandidatesMax = 16;
  std::optional<std::uint64_t> only;
  int candidates = 0;
  for (auto at = by_identity_.lower_bound({identity, 0});
       at != by_identity_.end() && at->first == identity; ++at) {
    if (++candidates > kCandidatesMax) return std::optional<std::uint64_t>();
    const std::uint64_t number = at->second;
    ASSIGN_OR_RETURN(const Found receipt,
                     call.InspectKey(types::ReceiptKey(call.command.database, number)));
    if (receipt && only) return std::optional<std::uint64_t>();
    if (receipt) {
      only = number;
    } else {
      call.AfterCommit([this, number] { Remove(number); });
    }
  }
  return only;
}

// ---- workers that write no records --------------------------------------------------------------

bool JobRecords::IsExpected(std::string_view queue, const ElementTraits& job) const {
  if (job.recording != Recording::kUsual) return job.recording == Recording::kAlways;
  const auto found = misses_left_.find(Hash64(queue));
  return found == misses_left_.end() || found->second > 0;
}

void JobRecords::NoteConfirmed(std::uint64_t number) {
  const std::optional<Job> job = Remove(number);
  if (!job || !job->shows_setting) return;
  const auto found = misses_left_.find(job->queue);
  SetMissesLeft(job->queue, found == misses_left_.end() ? 0 : std::max(found->second - 1, 0));
}

void JobRecords::SetMissesLeft(std::uint64_t queue, int misses) {
  constexpr std::size_t kQueuesMax = 16'384;
  if (misses_left_.size() == kQueuesMax && !misses_left_.contains(queue)) misses_left_.clear();
  misses_left_[queue] = misses;
}

}  // namespace beachdb::service
