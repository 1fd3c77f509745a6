#include "service/jobs/receipt_requests.h"

#include <algorithm>

#include "base/try.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/scan_arguments.h"

namespace beachdb::service {

Result<ReceiptQuery> ParseReceiptQuery(Arguments args) {
  constexpr std::int64_t kCountMax = 1000;
  if (args.size() % 2 != 0) return SyntaxError();
  ReceiptQuery query;
  for (std::size_t i = 2; i < args.size(); i += 2) {
    const std::string_view value = args[i + 1];
    if (protocol::Is(args[i], "db")) {
      ASSIGN_OR_RETURN(query.database, ParseDatabase(value));
    } else if (protocol::Is(args[i], "queue")) {
      query.queue = value;
    } else if (protocol::Is(args[i], "count")) {
      ASSIGN_OR_RETURN(const std::int64_t count, ParseIntegerArgument(value));
      if (count < 1) return InvalidArgument("COUNT must be at least 1");
      query.count = static_cast<std::size_t>(std::min(count, kCountMax));
    } else if (protocol::Is(args[i], "cursor")) {
      ASSIGN_OR_RETURN(const std::uint64_t cursor, ParseCursor(value));
      query.from = ReceiptPosition::OfCursor(cursor);
    } else {
      return SyntaxError();
    }
  }
  if (query.from.database >= kDatabases) return InvalidArgument("invalid cursor");
  return query;
}

}  // namespace beachdb::service
