// Parses a record from one line of JSON. text/record_text.h describes the format and the errors.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "text/record_text.h"

namespace beachdb::tools {

Result<TextRecord> ParseJsonLine(std::string_view line);

// The names of the JSON fields that hold the key and the value. They are used to import JSON
// objects that another program has written.
struct JsonFields {
  std::string key;
  // The name of the field that holds the value. If it is empty, the original text of the whole
  // object becomes the value.
  std::string value;
};
Result<TextRecord> ParseJsonObject(std::string_view line, const JsonFields& fields);

// Returns whether this is one of the fields with an expiry time, which a line of any type may have.
inline bool IsExpiryField(std::string_view name) {
  return name == "expires_at" || name == "expires_at_ms";
}
// Sets an expiry time of `record` from the JSON text of such a field.
Status ReadExpiryField(std::string_view name, std::string_view text, TextRecord& record);

}  // namespace beachdb::tools
