#include "types/checker.h"

#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "types/bloom/bloom_filter.h"
#include "types/hash/hash.h"
#include "types/json/document.h"
#include "types/list/list.h"
#include "types/receipt.h"
#include "types/set/set.h"
#include "types/sorted_set/sorted_set.h"
#include "types/stream/stream.h"
#include "types/string/string.h"

namespace beachdb::types {
namespace {

class DatabaseCheck {
 public:
  explicit DatabaseCheck(Records& records) : records_(records) {}

  Result<CollectionsReport> Run() {
    std::string last;
    ASSIGN_OR_RETURN(const bool has_last, records_.Get(kLastIdKey, last));
    if (last.size() == sizeof last_id_) last_id_ = ReadBigEndian(last);
    if (has_last && last_id_ == 0) Note("the counter of collection IDs is malformed");
    RETURN_IF_ERROR(
        records_.ScanKeys(std::string_view("\0", 1), kBodyPrefix, ScanOrder::kForward,
                          [this](const Record& record) { return CheckMetadata(record); }));
    RETURN_IF_ERROR(CheckOwners());
    RETURN_IF_ERROR(CheckBodiesHaveOwners());
    RETURN_IF_ERROR(records_.Scan(kLastReceiptKey, kReceiptsEnd, ScanOrder::kForward,
                                  [this](const Record& record) { return CheckReceipt(record); }));
    return report_;
  }

 private:
  void Note(std::string problem) {
    if (report_.problems.size() < CollectionsReport::kProblemsMax)
      report_.problems.push_back(std::move(problem));
  }

  Result<bool> CheckMetadata(const Record& record) {
    if (!record.is_metadata) return true;
    ++report_.collections;
    const Result<Collection> collection = Collection::Open(records_, record);
    if (!collection.ok()) {
      Note(fmt::format("key '{}': {}", EscapeBytes(record.key), collection.error().message()));
      return true;
    }
    report_.elements += collection->metadata.count;
    if (collection->has_body()) {
      std::string owner;
      ASSIGN_OR_RETURN(const bool has_owner,
                       records_.Get(OwnerKey(collection->metadata.id), owner));
      if (has_owner && owner == record.key) {
        ++reachable_bodies_;
      } else {
        Note(collection->Damaged("the owner record of its body does not name it").message());
      }
    }
    const Status checked = CheckCollection(*collection);
    if (!checked.ok() && checked.error().code() != Code::kCorruption) return checked.error();
    if (!checked.ok()) Note(checked.error().message());
    return true;
  }

  Status CheckOwners() {
    std::uint64_t owners = 0;
    RETURN_IF_ERROR(records_.Scan(kOwnerPrefix, OwnerKey(UINT64_MAX), ScanOrder::kForward,
                                  [&](const Record& owner) -> Result<bool> {
                                    ++owners;
                                    if (IdOf(owner.key).value_or(UINT64_MAX) > last_id_)
                                      Note("the ID of a body is beyond the counter of IDs");
                                    return true;
                                  }));
    report_.unreachable_bodies = owners - reachable_bodies_;
    return OkStatus();
  }

  // Visits only the first record of each body.
  Status CheckBodiesHaveOwners() {
    for (std::uint64_t next = 0;;) {
      std::optional<std::uint64_t> id;
      RETURN_IF_ERROR(records_.ScanKeys(BodyKey(next), BodyKey(UINT64_MAX), ScanOrder::kForward,
                                        [&](const Record& record) -> Result<bool> {
                                          id = IdOf(record.key);
                                          return false;
                                        }));
      if (!id) return OkStatus();
      std::string owner;
      ASSIGN_OR_RETURN(const bool has_owner, records_.Get(OwnerKey(*id), owner));
      if (!has_owner) Note(fmt::format("body {} has no owner record, so it is never deleted", *id));
      next = *id + 1;
    }
  }

  // Returns whether to continue. The counter is the first record of the range. Without it, the
  // range belongs to a program that embeds the library.
  bool CheckReceipt(const Record& record) {
    if (record.key == kLastReceiptKey && record.is_metadata) {
      const Result<std::uint64_t> last = DecodeLastReceipt(record.value);
      if (last.ok()) last_receipt_ = *last;
      if (!last.ok()) Note(last.error().message());
      return last.ok();
    }
    if (!last_receipt_) return false;
    const Result<std::uint64_t> number = NumberOfReceipt(record.key);
    if (!number.ok() || !DecodeReceipt(record.value).ok()) {
      Note(fmt::format("the receipt '{}' is malformed", EscapeBytes(record.key)));
    } else if (*number > *last_receipt_) {
      Note(fmt::format("receipt {} is beyond the counter, so its jobs never return", *number));
    }
    return true;
  }

  Records& records_;
  CollectionsReport report_;
  std::uint64_t last_id_ = 0;
  std::uint64_t reachable_bodies_ = 0;
  std::optional<std::uint64_t> last_receipt_;
};

}  // namespace

Status CheckCollection(const Collection& collection) {
  if (collection.metadata.type == Type::kStream) return CheckStream(collection);
  if (collection.metadata.type == Type::kString) return CheckString(collection);
  if (collection.metadata.type == Type::kBloom) return CheckBloomFilter(collection);
  if (collection.metadata.type == Type::kJson) return CheckDocument(collection);
  if (collection.metadata.count == 0) return collection.Damaged("it is stored without elements");
  if (collection.metadata.type == Type::kHash) return CheckHash(collection);
  if (collection.metadata.type == Type::kList) return CheckList(collection);
  return collection.metadata.type == Type::kSet ? CheckSet(collection) : CheckSortedSet(collection);
}

Result<CollectionsReport> CheckAllCollections(Records& records) {
  return DatabaseCheck(records).Run();
}

}  // namespace beachdb::types
