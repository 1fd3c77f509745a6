// The files of the inspector's page. cmake/WebPage.cmake generates the definition from web/.
#pragma once

#include <span>
#include <string_view>

namespace beachdb::inspector {

struct WebFile {
  std::string_view name;
  const char* type;       // the value of the Content-Type header
  std::string_view etag;  // a hash of the bytes, in quotes
  std::string_view bytes;
};

std::span<const WebFile> WebFiles();

}  // namespace beachdb::inspector
