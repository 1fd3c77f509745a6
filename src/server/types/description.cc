#include "types/description.h"

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "types/body_keys.h"

namespace beachdb::types {

std::string WithCollection(std::string json, const Head& head) {
  JsonObject collection;
  collection.Add("type", NameOf(head.type)).Add("count", head.count);
  collection.Add("layout", std::string_view(head.id == 0 ? "packed" : "body"));
  if (head.id != 0) {
    collection.Add("body_id", head.id).Add("body_from", BodyKey(head.id));
    collection.Add("body_to", BodyKey(head.id + 1));
  }
  json.insert(json.size() - 1, ",\"collection\":" + collection.Text());
  return json;
}

std::string CollectionLine(const Head& head) {
  const std::string layout =
      head.id == 0 ? "packed into this value"
                   : fmt::format("stored in body {}, the keys from {} to {}", head.id,
                                 EscapeBytes(BodyKey(head.id)), EscapeBytes(BodyKey(head.id + 1)));
  return fmt::format("The value is the head of a {} with {} element{}, {}.\n", NameOf(head.type),
                     head.count, head.count == 1 ? "" : "s", layout);
}

}  // namespace beachdb::types
