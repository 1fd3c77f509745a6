// Keeps the generated part of a page of the manual up to date. A test builds the text from the
// code, and fails if the page differs. With BEACHDB_UPDATE_REFERENCE=1 in the environment, as
// `make reference` sets it, the test rewrites the page instead. That target runs the tests that are
// named ReferenceTest.*. Only the text between the two marker comments of a page is generated.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/support/paths.h"

namespace beachdb::generated_page {

inline constexpr std::string_view kBeginMarker =
    "<!-- Start of generated text. Change the code and run `make reference` to update it. -->\n";
inline constexpr std::string_view kEndMarker = "<!-- End of generated text. -->\n";

// Returns the text of a page. Here and below, `path` is relative to the root of the source tree.
inline std::string ReadPage(const std::string& path) {
  std::ifstream file(SourceDir() + "/" + path);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Compares the generated part of a page with `generated`, or replaces it if an update is requested.
inline void CheckOrUpdatePage(const std::string& path, const std::string& generated) {
  std::string page = ReadPage(path);
  const std::size_t marker = page.find(kBeginMarker);
  const std::size_t end = page.find(kEndMarker, marker);
  ASSERT_NE(end, std::string::npos) << path << " needs these lines:\n"
                                    << kBeginMarker << kEndMarker;
  const std::size_t begin = marker + kBeginMarker.size();
  if (std::getenv("BEACHDB_UPDATE_REFERENCE") == nullptr) {
    EXPECT_EQ(page.substr(begin, end - begin), generated + "\n")
        << path << " is out of date; run `make reference` to regenerate it";
    return;
  }
  std::ofstream file(SourceDir() + "/" + path);
  file << page.replace(begin, end - begin, generated + "\n") << std::flush;
  EXPECT_TRUE(file.good()) << "cannot write " << path;
}

// Returns one row of a Markdown table, with the vertical bars inside its cells escaped.
inline std::string Row(const std::vector<std::string>& cells) {
  std::string row = "|";
  for (const std::string& cell : cells) {
    row += ' ';
    for (const char c : cell) row += c == '|' ? "\\|" : std::string(1, c);
    row += " |";
  }
  return row + "\n";
}

inline std::string TableHeader(std::string_view heading, const std::vector<std::string>& columns) {
  return fmt::format("\n{}\n\n{}{}", heading, Row(columns),
                     Row(std::vector<std::string>(columns.size(), "---")));
}

inline std::string InlineCode(std::string_view text) {
  return text.empty() ? "" : fmt::format("`{}`", text);
}

}  // namespace beachdb::generated_page
