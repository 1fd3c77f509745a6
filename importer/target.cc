#include "importer/target.h"

#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::importer {

void Totals::Add(const Record& record) {
  ++records;
  bytes += record.key.size() + record.value.size();
  // The seed ties the value to its key, so that exchanging two values changes the sum.
  checksum += XXH3_64bits_withSeed(record.value.data(), record.value.size(),
                                   Hash64(record.key) + record.expires_at);
}

std::string Totals::ToString() const {
  return fmt::format("{} records, {}, checksum {:016x}", records, FormatBytes(bytes), checksum);
}

Target::Target(std::string directory, std::uint64_t now_s)
    : directory_(std::move(directory)), now_s_(now_s) {}

Status Target::OpenDatabase() {
  ASSIGN_OR_RETURN(db_, Db::Open(directory_));
  return db_->SetClock([now_s = now_s_] { return now_s; });
}

Status Target::Open(WritePath path) {
  RETURN_IF_ERROR(OpenDatabase());
  if (path == WritePath::kBulkLoad) {
    ASSIGN_OR_RETURN(load_, db_->NewBulkLoad());
  }
  return OkStatus();
}

Status Target::Add(const Record& record) {
  constexpr std::size_t kBatchBytes = 1u << 20;
  added_.Add(record);
  if (load_.has_value()) return load_->Add(record.key, record.value);
  RETURN_IF_ERROR(batch_.PutExpiring(record.key, record.value, record.expires_at));
  return batch_.bytes().size() < kBatchBytes ? OkStatus() : WriteBatchOut();
}

Status Target::WriteBatchOut() {
  if (batch_.empty()) return OkStatus();
  RETURN_IF_ERROR(db_->Write(batch_, {.durability = Durability::kBuffered}));
  batch_.Clear();
  return OkStatus();
}

Result<Totals> Target::ReadTotals() const {
  Totals found;
  auto it = db_->NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) found.Add({it.key(), it.value(), it.expires_at()});
  RETURN_IF_ERROR(it.status());
  return found;
}

Result<Totals> Target::FinishAndVerify() {
  if (load_.has_value()) RETURN_IF_ERROR(load_->Commit());
  load_.reset();
  RETURN_IF_ERROR(WriteBatchOut());
  RETURN_IF_ERROR(db_->Flush());
  RETURN_IF_ERROR(db_->Close());

  RETURN_IF_ERROR(OpenDatabase());
  ASSIGN_OR_RETURN(const Totals found, ReadTotals());
  RETURN_IF_ERROR(db_->Close());
  if (found == added_) return found;
  return Error(Code::kCorruption, "verification failed: the source has " + added_.ToString() +
                                      ", but the new database has " + found.ToString() +
                                      "; check the disk and the memory, and import again");
}

}  // namespace beachdb::importer
