// Parses XML with Expat. A document with a DTD is refused, so no entity can multiply the input or
// name a file.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::objects {

// Receives each element at its end, with a path such as "/Error/Code" and the element's last text.
using ElementVisitor = std::function<void(std::string_view path, const std::string& text)>;

// Returns kIoError unless `xml` is a complete document.
Status ReadXml(std::string_view xml, ElementVisitor visit);

}  // namespace beachdb::objects
