// Implements BEACH.PAGE, through which a node reads one shard's part of a scan that spans shards
// (see routing/spanning_pages.h). Clients cannot send it. Each form checks the user's
// rights like the command that it serves. No form moves a scan, so a request may be repeated.
// docs/internals/formats/shard-keys.md lists the forms.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "service/call.h"

namespace beachdb::service {

// Bounds one page, and writes its frame: an array of the items and of the first key that the page
// has not examined, which is null at the end of the range.
class PageFrame {
 public:
  // Begins the reply. Arguments 2 and 3 limit the number of examined keys and the reply's bytes.
  static Result<PageFrame> Begin(Call& call);

  // A page is never full before its first key, so each page makes progress.
  bool IsFull(const Call& call) const { return keys_left_ == 0 || call.reply.mark() >= enough_; }
  void CountKey() { --keys_left_; }
  // Counts a foreign key, and returns whether the page may pass it. Such keys have a limit of their
  // own, so that a small page still passes many.
  bool TakeForeignKey();
  Status Finish(Call& call, std::size_t items, std::optional<std::string_view> next) const;

 private:
  PageFrame(std::int64_t keys, std::size_t bytes, std::size_t mark)
      : keys_left_(keys), mark_(mark), enough_(mark + bytes) {}

  std::int64_t keys_left_;
  std::int64_t foreign_keys_ = 0;
  std::size_t mark_;
  std::size_t enough_;
};

Status ReadPageOfShard(Call& call);
// These functions implement the forms KEYS, CURSOR and RECORDS. They are defined beside the
// commands that they serve.
Status ReadPageOfKeys(Call& call);
Status RecallCursor(Call& call);
Status ReadPageOfRecords(Call& call);

// Returns the snapshot whose ID is argument i.
Result<std::shared_ptr<const HeldSnapshot>> HeldSnapshotAt(const Call& call, std::size_t i);

}  // namespace beachdb::service
