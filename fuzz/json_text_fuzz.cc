// Fuzzes the JSON parser. Compact text must survive parsing, formatting and merging, and the
// readers of compact text must stay within any other input.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "json/format.h"
#include "json/merge.h"
#include "json/parser.h"
#include "json/value.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace json = beachdb::json;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  CHECK(json::FirstValue(input).size() <= size);
  for (const json::Item& item : json::Items(input)) CHECK(json::Unquote(item.value).size() <= size);

  json::Unmetered meter;
  const auto compact = json::Parse(input, meter);
  if (!compact.ok()) return 0;
  CHECK(compact->size() <= size);
  CHECK(json::DepthOf(*compact) <= json::kDepthMax);
  CHECK(json::FirstValue(*compact + ",1]") == *compact);
  CHECK(*json::Parse(*json::Format(*compact, json::kPretty, meter), meter) == *compact);

  // A value that is merged into itself only loses its null members.
  json::Edit edit(*compact, meter);
  CHECK(json::Merge(edit, *compact, *compact, meter).ok());
  CHECK(json::Spliced(*compact, *edit.Finish()) == *json::MergeIntoNothing(*compact, meter));
  return 0;
}
