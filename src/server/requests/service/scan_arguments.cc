#include "service/scan_arguments.h"

#include <string>

#include "base/parse_number.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/auth/users.h"
#include "service/errors.h"

namespace beachdb::service {

Result<RangeQuery> ParseRangeQuery(Arguments args, std::size_t i, const User& user) {
  RangeQuery query;
  if (i + 1 == args.size()) return SyntaxError();
  if (i < args.size()) query.range = {std::string(args[i]), std::string(args[i + 1])};
  for (i += 2; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (protocol::Is(args[i], "rev")) {
      query.order = ScanOrder::kReverse;
    } else if (has_value && protocol::Is(args[i], "prefix")) {
      query.range.NarrowTo(KeyRange::OfPrefix(args[++i]));
    } else if (has_value && protocol::Is(args[i], "limit")) {
      ASSIGN_OR_RETURN(query.limit, ParseIntegerArgument(args[++i]));
      if (query.limit < 1) return InvalidArgument("LIMIT must be greater than 0");
    } else {
      return SyntaxError();
    }
  }
  RETURN_IF_ERROR(user.Check(Right::kRead, query.range));
  return query;
}

// As in Redis, a cursor may have a plus sign and leading zeros.
Result<std::uint64_t> ParseCursor(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  if (const auto cursor = ParseNumber<std::uint64_t>(text)) return *cursor;
  return InvalidArgument("invalid cursor");
}

Result<ScanQuery> ParseScanQuery(Arguments args) {
  ScanQuery query;
  ASSIGN_OR_RETURN(query.cursor, ParseCursor(args[1]));
  for (std::size_t i = 2; i < args.size(); i += 2) {
    if (i + 1 == args.size()) return SyntaxError();
    if (protocol::Is(args[i], "match")) {
      query.filter.pattern = args[i + 1];
    } else if (protocol::Is(args[i], "type")) {
      query.filter.type = args[i + 1];
    } else if (protocol::Is(args[i], "count")) {
      ASSIGN_OR_RETURN(query.count, ParseIntegerArgument(args[i + 1]));
      if (query.count < 1) return SyntaxError();
    } else {
      return SyntaxError();
    }
  }
  return query;
}

Result<std::int64_t> ParseIntegerArgument(std::string_view text) {
  if (const std::optional<std::int64_t> number = protocol::ParseInteger(text)) return *number;
  return InvalidArgument("value is not an integer or out of range");
}

Result<std::uint8_t> ParseDatabase(std::string_view text) {
  ASSIGN_OR_RETURN(const std::int64_t number, ParseIntegerArgument(text));
  if (number < 0 || number >= kDatabases) return InvalidArgument("DB index is out of range");
  return static_cast<std::uint8_t>(number);
}

Result<std::int64_t> ParsePageSize(std::string_view text) {
  ASSIGN_OR_RETURN(const std::int64_t size, ParseIntegerArgument(text));
  if (size < 1) return InvalidArgument("the page size must be at least 1");
  return size;
}

}  // namespace beachdb::service
