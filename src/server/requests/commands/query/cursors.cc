#include "commands/query/cursors.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/search/open_index.h"
#include "commands/subcommands.h"
#include "search/source.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

class CursorPageTask final : public Task {
 public:
  explicit CursorPageTask(std::unique_ptr<RowCursor> cursor) : cursor_(std::move(cursor)) {}

  Result<bool> Run(Call& call) override {
    ASSIGN_OR_RETURN(const bool has_page, cursor_->task->Run(call));
    if (!has_page) return false;
    // The ID may be the part that makes the reply too large, so the longest one is tried first.
    const std::size_t mark = call.reply.mark();
    call.reply.Integer(INT32_MAX);
    if (call.reply_unwanted() || call.must_await_time()) return true;
    call.reply.Rewind(mark);
    ASSIGN_OR_RETURN(const std::int64_t id, cursor_->task->is_exhausted() ? 0 : Store(call));
    call.reply.Integer(id);
    return true;
  }

 private:
  Result<std::int64_t> Store(Call& call) {
    Service& service = call.service;
    cursor_->point = call.TakeReadPoint();
    cursor_->expires_at =
        Later(service.clock.MonotonicNanos(),
              std::min<std::uint64_t>(cursor_->options.idle_nanos, service.settings.scan_timeout));
    // Another node repeats its read if it loses the reply. The old ID must then be unknown.
    if (call.pipeline.is_forwarded()) cursor_->id = 0;
    return call.shard().query_cursors->Put(std::move(cursor_), service.environment.Seed());
  }

  std::unique_ptr<RowCursor> cursor_;
};

// Removes the cursor that arguments 2 and 3 name from the table. Returns null if there is none.
Result<std::unique_ptr<RowCursor>> TakeNamedCursor(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(3));
  ASSIGN_OR_RETURN(const search::Index index, OpenIndex(call, call.args[2], Right::kRead));
  std::unique_ptr<QueryCursor> cursor =
      call.shard().query_cursors->Take(call.user(), index.database, index.name, id);
  if (cursor != nullptr &&
      (cursor->expires_at <= call.service.clock.MonotonicNanos() || cursor->point.db != call.db()))
    cursor.reset();
  return std::unique_ptr<RowCursor>(static_cast<RowCursor*>(cursor.release()));
}

Status ReadCursor(Call& call) {
  search::Words rest = call.args.subspan(4);
  std::uint64_t rows = 0;
  if (search::TakeKeyword(rest, "count")) {
    ASSIGN_OR_RETURN(rows, search::TakeCount(rest, "COUNT"));
  }
  if (!rest.empty()) return WrongSubcommandOptions(call);
  ASSIGN_OR_RETURN(std::unique_ptr<RowCursor> cursor, TakeNamedCursor(call));
  if (cursor == nullptr) {
    return InvalidArgument(
        fmt::format("Cursor not found, id: {}: it has ended, failed or been idle for too long, or "
                    "it belongs to "
                    "another user or node; run the aggregation again",
                    call.args[3]));
  }
  if (!call.user().HasRightsOf(*cursor->user)) {
    return InvalidArgument(
        "NOPERM the cursor is closed, because the user's rights have changed: run the aggregation "
        "again");
  }
  if (rows != 0) cursor->options.rows = rows;
  call.ReadAt(std::move(cursor->point));
  return ReplyPage(call, std::move(cursor));
}

}  // namespace

Result<CursorOptions> CursorOptions::Take(search::Words& rest) {
  CursorOptions options;
  for (;;) {
    if (search::TakeKeyword(rest, "count")) {
      ASSIGN_OR_RETURN(const std::uint64_t count, search::TakeCount(rest, "COUNT of WITHCURSOR"));
      if (count != 0) options.rows = count;
    } else if (search::TakeKeyword(rest, "maxidle")) {
      ASSIGN_OR_RETURN(const std::string_view text, search::TakeValue(rest, "MAXIDLE"));
      // redis-py sends a fraction.
      const double nanos = search::ParseFieldNumber(text).value_or(-1) * kMillisecond;
      if (nanos < 0) return InvalidArgument("MAXIDLE takes a number of milliseconds of at least 0");
      if (nanos > 0 && nanos < 0x1p63) options.idle_nanos = static_cast<std::uint64_t>(nanos);
    } else {
      return options;
    }
  }
}

RowCursor::RowCursor(Call& call, const CursorOptions& cursor_options)
    : options(cursor_options), charge(NewQueryCharge(call, Charge::Kind::kRetained)) {
  user = call.pipeline.client.login.user;
}

Result<std::unique_ptr<RowCursor>> RowCursor::New(Call& call, const CursorOptions& options) {
  // A query charges its memory in steps of Budget::kSmall. The parsed form of its text is larger
  // than that text.
  constexpr std::size_t kBaseBytes = 2 * Budget::kSmall, kBytesPerQueryByte = 32;
  std::size_t bytes = 0;
  for (const std::string_view arg : call.args) bytes += arg.size();
  auto cursor = std::make_unique<RowCursor>(call, options);
  RETURN_IF_ERROR(call.Spend(bytes));
  RETURN_IF_ERROR(cursor->charge.Grow(kBaseBytes + bytes +
                                      call.args.size() * sizeof(std::string_view) +
                                      kBytesPerQueryByte * QueryRequest::Of(call).text.size()));
  cursor->arg_bytes.reserve(bytes);
  cursor->args.reserve(call.args.size());
  for (const std::string_view arg : call.args) {
    const std::string_view all = cursor->arg_bytes.append(arg);
    cursor->args.push_back(all.substr(all.size() - arg.size()));
  }
  return cursor;
}

Status RowCursor::Adopt(OpenedQuery& opened) {
  constexpr std::size_t kBytesPerSchemaArgument = 256;
  database = opened.index.database;
  index = opened.index.name;
  opened.memory_kind = Charge::Kind::kRetained;
  std::size_t bytes = 0;
  for (const std::string& argument : opened.index.schema.arguments)
    bytes += kBytesPerSchemaArgument + 4 * argument.size();
  return charge.Grow(bytes);
}

Status ReplyPage(Call& call, std::unique_ptr<RowCursor> cursor) {
  cursor->task->BeginPage(call, {cursor->options.rows, call.service.settings.max_request_size / 4});
  call.reply.Array(2);
  return call.RunInSlices(std::make_unique<CursorPageTask>(std::move(cursor)));
}

Status RunCursor(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (subcommand == "read") return ReadCursor(call);
  ASSIGN_OR_RETURN(const std::unique_ptr<RowCursor> cursor, TakeNamedCursor(call));
  return cursor != nullptr ? call.ReplyOk() : InvalidArgument("Cursor does not exist");
}

}  // namespace beachdb::service
