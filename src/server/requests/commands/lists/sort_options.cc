#include "commands/lists/sort_options.h"

#include "commands/option_parser.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service {

Result<SortOptions> ParseSortOptions(std::string_view command, protocol::Arguments args) {
  SortOptions parsed;
  for (OptionParser options(args, 2); !options.done();) {
    if (options.TakeFlag("asc")) {
      parsed.descending = false;
    } else if (options.TakeFlag("desc")) {
      parsed.descending = true;
    } else if (options.TakeFlag("alpha")) {
      parsed.alpha = true;
    } else if (options.Take("limit", 2)) {
      const auto offset = protocol::ParseInteger(args[options.index() - 1]);
      const auto count = protocol::ParseInteger(options.value());
      if (!offset || !count) return InvalidArgument("value is not an integer or out of range");
      parsed.offset = *offset;
      parsed.count = *count;
    } else if (options.TakeValue("by")) {
      parsed.by = options.value();
      if (parsed.by->find('*') == std::string_view::npos) parsed.keeps_order = true;
    } else if (options.TakeValue("get")) {
      parsed.gets.push_back(options.value());
    } else if (command == "sort" && options.TakeValue("store")) {
      parsed.store = options.value();
    } else {
      return SyntaxError();
    }
  }
  return parsed;
}

}  // namespace beachdb::service
