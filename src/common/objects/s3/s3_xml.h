// Parses the XML replies of S3.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::objects {

// One reply to ListObjectsV2.
struct ListPage {
  std::vector<ObjectInfo> objects;  // with their whole, decoded keys
  bool is_truncated = false;
  std::string continuation_token;
};

// Returns kIoError unless `xml` is a complete listing.
Result<ListPage> ParseListPage(std::string_view xml);

struct ErrorDocument {
  std::string code;  // such as "NoSuchKey"
  std::string message;
  std::string details;  // only from Google
  std::string region;   // the bucket's region, in some errors
};

// Returns empty fields unless `xml` is an error document of S3. A proxy may send any other text.
ErrorDocument ParseErrorDocument(std::string_view xml);

}  // namespace beachdb::objects
