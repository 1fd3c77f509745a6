#include "types/description.h"

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "types/body_keys.h"

namespace beachdb::types {

std::string WithCollection(std::string json, const Metadata& metadata) {
  JsonObject collection;
  collection.Add("type", NameOf(metadata.type)).Add("count", metadata.count);
  collection.Add("layout", std::string_view(metadata.id == 0 ? "packed" : "body"));
  if (metadata.id != 0) {
    collection.Add("body_id", metadata.id).Add("body_from", BodyKey(metadata.id));
    collection.Add("body_to", BodyKey(metadata.id + 1));
  }
  json.insert(json.size() - 1, ",\"collection\":" + collection.Text());
  return json;
}

std::string CollectionLine(const Metadata& metadata) {
  const std::string layout =
      metadata.id == 0
          ? "packed into this value"
          : fmt::format("stored in body {}, the keys from {} to {}", metadata.id,
                        EscapeBytes(BodyKey(metadata.id)), EscapeBytes(BodyKey(metadata.id + 1)));
  const std::string_view unit = metadata.type == Type::kString || metadata.type == Type::kJson ||
                                        metadata.type == Type::kBloom
                                    ? "byte"
                                    : "element";
  return fmt::format("The value is the metadata of a {} with {} {}{}, {}.\n", NameOf(metadata.type),
                     metadata.count, unit, metadata.count == 1 ? "" : "s", layout);
}

}  // namespace beachdb::types
