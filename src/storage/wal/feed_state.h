// Encodes and decodes the file CHANGE_FEED, which holds the durable state of the change feed. The
// file exists only while the feed is on. docs/internals/formats/change_feed.md specifies it.
//
// Each line is a text line with its own checksum (format/text_line.h). All numbers are decimal.
//
//   beachdb-change-feed 1 <database>
//   limit <bytes> <oldest seqno> <number of history lines> <number of log lines>
//   history <id> <seqno before its first write>
//   log <file number> <seqno before its first batch> <last seqno> <end offset>
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "kv/internal_key.h"
#include "wal/log_format.h"

namespace beachdb {

inline constexpr std::string_view kFeedStateName = "CHANGE_FEED";
inline constexpr std::string_view kNextFeedStateName = "CHANGE_FEED.tmp";
inline constexpr std::string_view kFeedStateLabel = "beachdb-change-feed ";
// The maximum number of histories, and of logs, that the file lists.
inline constexpr std::size_t kFeedEntriesMax = 65536;
inline constexpr std::uint64_t kFeedStateSizeMax = 16u << 20;  // bytes

// A history is the sequence of writes between one opening of the database and the next. It holds
// the seqnos above `after`, up to and including the `after` of the next history.
struct FeedHistory {
  std::uint64_t id = 0;
  Seqno after = 0;
};

struct FeedState {
  std::uint64_t limit_bytes = 0;       // 0 if the feed is off
  Seqno oldest = 0;                    // all positions below this seqno have been given up
  std::vector<FeedHistory> histories;  // oldest first; the first one also holds `oldest`
  std::vector<LogExtent> logs;         // oldest first; seqnos between two extents are a gap
};

std::string EncodeFeedState(const FeedState& state, const DatabaseId& database);

// Decodes the file. Returns kCorruption if it is damaged, has an unknown version, or belongs to
// another database than `database`.
Result<FeedState> DecodeFeedState(std::string_view contents, const DatabaseId& database);

}  // namespace beachdb
