#include "inspector/document_scanner.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::inspector::document_scanner_test {
namespace {

DocumentScanner InParts(std::string_view text, std::size_t part_bytes) {
  return DocumentScanner([text, part_bytes]() mutable -> Result<std::string_view> {
    const std::string_view part = text.substr(0, part_bytes);
    text.remove_prefix(part.size());
    return part;
  });
}

TEST(DocumentScannerTest, TheValuesDoNotDependOnWhereTheTextIsCut) {
  struct Element {
    std::string text;
    std::uint64_t children = 0;
  };
  const std::vector<Element> elements = {
      {R"("a\\")"},     {R"("\"],:{")"}, {"-1.50e300"},
      {"[]"},           {"[[1,2]]", 1},  {R"({"a,":{"b":1,"c":2},"}":"\\\""})", 2},
      {"[0,[],{}]", 3}, {"null"}};
  std::string text;
  for (const Element& element : elements) text.append(text.empty() ? "[" : ",") += element.text;
  text += ']';
  for (std::size_t part_bytes = 1; part_bytes <= text.size(); ++part_bytes) {
    SCOPED_TRACE(part_bytes);
    EXPECT_EQ(InParts(text, part_bytes).Pass()->children, elements.size());
    DocumentScanner scanner = InParts(text, part_bytes);
    ASSERT_EQ(*scanner.Peek(), '[');
    ASSERT_TRUE(*scanner.Enter());
    for (const Element& element : elements) {
      const Result<ScannedValue> value = scanner.Pass(5, 2);
      ASSERT_TRUE(value.ok()) << element.text;
      EXPECT_EQ(value->bytes, element.text.size());
      EXPECT_EQ(value->children, element.children) << element.text;
      EXPECT_EQ(value->excerpt, element.text.substr(2, 5));
      EXPECT_EQ(value->is_last, &element == &elements.back()) << element.text;
    }
  }
}

TEST(DocumentScannerTest, ATextThatIsCutShortIsCorruption) {
  for (const std::string_view text : {R"({"a":["]}",1]})", R"("a\"")"}) {
    EXPECT_TRUE(InParts(text, 3).Pass().ok());
    for (std::size_t size = 0; size < text.size(); ++size) {
      const Result<ScannedValue> value = InParts(text.substr(0, size), 3).Pass();
      ASSERT_FALSE(value.ok()) << text.substr(0, size);
      EXPECT_EQ(value.error().code(), Code::kCorruption);
    }
  }
}

}  // namespace
}  // namespace beachdb::inspector::document_scanner_test
