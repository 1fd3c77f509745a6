// Fuzzes the RESP parser. It must return the same requests or the same error whether the input
// arrives all at once or one byte at a time.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "protocol/resp_parser.h"
#include "protocol/words.h"

namespace {

using namespace beachdb::protocol;

std::vector<std::string> Read(std::string_view in, std::size_t step) {
  std::vector<std::string> seen;
  RespParser parser;
  Request request;
  for (std::size_t size = step;; size += step) {
    const auto taken = parser.Parse(in.substr(0, size), 1000, request);
    if (!taken.ok()) seen.push_back(taken.error().message());
    if (!taken.ok() || (*taken == 0 && size >= in.size())) return seen;
    if (*taken == 0) continue;
    seen.insert(seen.end(), request.args.begin(), request.args.end());
    seen.push_back(std::to_string(*taken));
    in.remove_prefix(*taken);
    size = 0;
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  const std::vector<std::string> words = Read(input, size + 1);
  CHECK(words == Read(input, 1));
  if (words.size() < 2) return 0;
  CHECK(!GlobMatches(words[0], words[1]) || words[1].starts_with(GlobPrefix(words[0])));
  if (const auto number = ParseInteger(words[1])) CHECK(std::to_string(*number) == words[1]);
  return 0;
}
