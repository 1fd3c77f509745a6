#include "undo/live_key.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/try.h"

namespace beachdb::undo {
namespace {

Error ChangedWhileRead() { return {Code::kConflict, "it keeps changing"}; }

Result<LiveKey> AskForDigest(LiveServer& server, int database, const std::string& key) {
  ASSIGN_OR_RETURN(const Answer answer, server.Ask(database, {{"BEACH.DIGEST", key}}));
  return LiveKey::Parse(answer);
}

Status VisitLiveString(LiveServer& server, int database, const std::string& key,
                       const types::RowVisitor& visit) {
  // The server loads a plain string for each page, so the pages are large.
  constexpr std::size_t kPageBytes = 16 * types::kStringPieceBytes;
  ASSIGN_OR_RETURN(const Answer length, server.Ask(database, {{"STRLEN", key}}));
  const auto size = static_cast<std::size_t>(length.integer.value_or(0));
  if (size == 0) return ChangedWhileRead();
  for (std::size_t begin = 0; begin < size; begin += kPageBytes) {
    const std::size_t end = std::min(begin + kPageBytes, size);
    ASSIGN_OR_RETURN(
        const Answer page,
        server.Ask(database, {{"GETRANGE", key, std::to_string(begin), std::to_string(end - 1)}}));
    if (!page.bytes || page.bytes->size() != end - begin) return ChangedWhileRead();
    for (std::size_t at = 0; at < end - begin; at += types::kStringPieceBytes) {
      const auto piece = std::string_view(*page.bytes).substr(at, types::kStringPieceBytes);
      ASSIGN_OR_RETURN(const bool wants_more, visit({&piece, 1}));
      if (!wants_more) return OkStatus();
    }
  }
  return OkStatus();
}

Result<LiveKey> ReadLiveCollection(LiveServer& server, int database, const std::string& key) {
  ASSIGN_OR_RETURN(rdb_keys::ScanConnection* const connection, server.ConnectionTo(database));
  const std::string next_key = key + '\0';
  rdb_keys::RemoteScan scan(*connection, {.lower = key, .upper = next_key});
  RETURN_IF_ERROR(scan.status());
  // This time follows the snapshot, so each field that the snapshot has lost has expired by then.
  ASSIGN_OR_RETURN(LiveKey live, AskForDigest(server, database, key));
  if (!live.is_large()) return live;
  if (!scan.Valid() || !scan.item().is_metadata) return ChangedWhileRead();
  ASSIGN_OR_RETURN(const types::Contents contents,
                   types::ContentsOf(scan, {key, scan.item().value, live.digest.last_expiry_ms,
                                            /*is_metadata=*/true}));
  ASSIGN_OR_RETURN(live.digest, types::DigestOf(types::UnexpiredAt(contents, live.now_ms)));
  return live;
}

}  // namespace

Result<LiveKey> LiveKey::Parse(const Answer& answer) {
  RETURN_IF_ERROR(answer.status);
  const std::vector<Answer>& items = answer.items;
  if (items.size() < 3 || !items[0].bytes || !items[1].integer || !items[2].integer)
    return UnexpectedReply();
  return LiveKey{{*items[0].bytes, static_cast<std::uint64_t>(*items[1].integer)},
                 static_cast<std::uint64_t>(*items[2].integer)};
}

Result<LiveKey> ReadLiveKey(LiveServer& server, int database, const std::string& key) {
  ASSIGN_OR_RETURN(LiveKey live, AskForDigest(server, database, key));
  if (!live.is_large()) return live;
  if (live.digest.text != "large-string") return ReadLiveCollection(server, database, key);
  const auto visit_pieces = [&](const types::RowVisitor& visit) {
    return VisitLiveString(server, database, key, visit);
  };
  ASSIGN_OR_RETURN(live.digest, types::DigestOf({types::Type::kString, live.digest.last_expiry_ms,
                                                 visit_pieces}));
  return live;
}

}  // namespace beachdb::undo
