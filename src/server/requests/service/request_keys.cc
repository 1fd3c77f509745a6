#include "service/request_keys.h"

#include "protocol/words.h"

namespace beachdb::service {

std::size_t FindStoreKey(const CommandSpec& spec, Arguments args) {
  std::size_t found = 0;
  for (std::size_t i = FirstStoreOption(spec); i != 0 && i + 1 < args.size(); ++i) {
    const auto is = [option = args[i]](std::string_view name) {
      return protocol::Is(option, name);
    };
    const bool sorts = spec.name == "sort";
    if (is("store") || (!sorts && is("storedist"))) {
      found = ++i;
    } else if (sorts && is("limit")) {
      i += 2;
    } else if (sorts && (is("by") || is("get"))) {
      ++i;
    }
  }
  return found;
}

}  // namespace beachdb::service
