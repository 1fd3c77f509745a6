// Fuzzes the parser and the evaluator of JSON paths. The first line of the input is a path, and the
// rest is a document. Each match must be a value, and removing all matches must leave compact text.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "json/edit.h"
#include "json/parser.h"
#include "json/select.h"

namespace {

namespace json = beachdb::json;

// The fuzzer reports a timeout if a path can do much work without counting it.
class PathBudget final : public json::Meter {
 public:
  beachdb::Status Spend(std::uint64_t units) override {
    spent_ += units;
    if (spent_ > (1u << 20)) return beachdb::Error(beachdb::Code::kNotSupported, "too much work");
    return beachdb::OkStatus();
  }
  beachdb::Status Hold(std::size_t bytes) override { return Spend(bytes); }

 private:
  std::uint64_t spent_ = 0;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::size_t line_end = std::min(input.find('\n'), size);
  PathBudget budget;
  const auto path = json::Path::Parse(input.substr(0, line_end), budget);
  const auto document = json::Parse(input.substr(line_end), budget);
  if (!path.ok() || path->is_root() || !document.ok()) return 0;
  const auto matches = json::Select(*path, *document, budget);
  if (!matches.ok()) return 0;
  CHECK(!path->is_static() || matches->size() <= 1);

  json::Unmetered meter;
  json::Edit edit(*document, meter);
  for (const json::Match& match : *matches) {
    CHECK(*json::Parse(match.value, meter) == match.value);
    // A filter can match the root if that is a scalar.
    if (match.depth != 0) CHECK(edit.Remove(match.value).ok());
  }
  const std::string rest = json::Spliced(*document, *edit.Finish());
  CHECK(*json::Parse(rest, meter) == rest);
  return 0;
}
