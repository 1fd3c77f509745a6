#include "commands/lists/list_commands.h"

#include <optional>
#include <utility>

#include "base/try.h"
#include "commands/collections.h"
#include "service/errors.h"

namespace beachdb::service::lists {

Result<types::List> OpenList(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(i, types::Type::kList));
  return types::List(std::move(collection));
}

Status SaveList(Call& call, types::List& list, std::string_view event) {
  RETURN_IF_ERROR(list.Save());
  return NotifyChange(call, kListEvent, event, list.collection());
}

Status WriteElements(Call& call, const types::List& list, types::ListRange range,
                     types::ListEnd from) {
  return list.Visit(range, from, [&call](std::string_view element) -> Result<bool> {
    return !call.reply.Bytes(element).overflowed();
  });
}

}  // namespace beachdb::service::lists
