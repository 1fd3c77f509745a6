#include "tools/import/file_kind.h"

#include <algorithm>

namespace beachdb::tools {
namespace {

using std::string_view_literals::operator""sv;

struct Mark {
  std::string_view bytes;  // the magic bytes at the start of the file; '?' matches any byte
  KnownKind means;
};

constexpr Mark kMarks[] = {
    {"\x1f\x8b\x08"sv, {FileKind::kGzip, {}, {}}},
    {"\x28\xb5\x2f\xfd"sv, {FileKind::kZstd, {}, {}}},
    {"\x04\x22\x4d\x18"sv, {FileKind::kLz4, {}, {}}},
    {"\xfd\x37zXZ\0"sv,
     {FileKind::kUnreadable, "is compressed by xz", "`xz -dc FILE` prints what is in it"}},
    {"BZh?1AY&SY"sv,
     {FileKind::kUnreadable, "is compressed by bzip2", "`bzip2 -dc FILE` prints what is in it"}},
    {"PK\x03\x04"sv,
     {FileKind::kUnreadable, "is a workbook or another zip archive",
      "save the sheet as CSV, or unpack it with `unzip`"}},
    {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"sv,
     {FileKind::kUnreadable, "is a workbook", "save the sheet as CSV"}},
    {"7z\xbc\xaf\x27\x1c"sv,
     {FileKind::kUnreadable, "is a 7z archive", "`7z x -so FILE` prints what is in it"}},
    {"SQLite format 3\0"sv,
     {FileKind::kUnreadable, "is an SQLite database",
      "`sqlite3 -csv -header FILE 'select a as key, b as value from t'` prints CSV"}},
};

bool BeginsLike(std::string_view bytes, std::string_view mark) {
  return std::equal(bytes.begin(), bytes.end(), mark.begin(),
                    [](char byte, char wanted) { return byte == wanted || wanted == '?'; });
}

}  // namespace

KnownKind KindOf(std::string_view beginning) {
  for (const Mark& mark : kMarks) {
    const std::string_view head = beginning.substr(0, mark.bytes.size());
    if (!BeginsLike(head, mark.bytes.substr(0, head.size()))) continue;
    if (head.size() < mark.bytes.size()) return {FileKind::kUnsure, {}, {}};
    return mark.means;
  }
  return {};
}

}  // namespace beachdb::tools
