// The pages of WITHCURSOR and FT.CURSOR. A cursor is a paused RowTask with its snapshot, so its
// pages together equal the reply without a cursor.
//
// A command takes the cursor out of the shard's table, and puts it back only with a complete page.
// Any failure therefore closes the cursor, and no client can skip rows by repeating a command.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "commands/query/row_task.h"
#include "service/session/query_cursors.h"

namespace beachdb::service {

struct CursorOptions {
  // Takes the options that follow WITHCURSOR.
  static Result<CursorOptions> Take(search::Words& rest);

  std::uint64_t rows = 1000;
  std::uint64_t idle_nanos = kForever;  // The option scan-timeout limits it.
};

struct RowCursor final : QueryCursor {
  // Returns a cursor with a copy of the command's arguments, into which its task may point.
  static Result<std::unique_ptr<RowCursor>> New(Call& call, const CursorOptions& options);
  // Notes the query's index, and makes the memory of the query count as retained.
  Status Adopt(OpenedQuery& opened);

  RowCursor(Call& call, const CursorOptions& cursor_options);

  CursorOptions options;
  Charge charge;
  std::string arg_bytes;
  std::vector<std::string_view> args;
  std::unique_ptr<RowTask> task;
};

// Replies with the cursor's next page and its ID, which is 0 after the last page. The handler must
// return the result at once.
Status ReplyPage(Call& call, std::unique_ptr<RowCursor> cursor);

Status RunCursor(Call& call);

}  // namespace beachdb::service
