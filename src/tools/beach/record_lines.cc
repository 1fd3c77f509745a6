#include "tools/beach/record_lines.h"

#include <string_view>

#include "base/strings.h"
#include "base/try.h"
#include "text/csv_text.h"
#include "text/encodings.h"
#include "text/record_text.h"
#include "tools/beach/collection_text.h"
#include "tools/beach/database.h"

namespace beachdb::tools {

Result<IteratorOptions> OptionsOf(const Common& common, const ScanArguments& arguments,
                                  Bounds& bytes) {
  ASSIGN_OR_RETURN(bytes.from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(bytes.to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(bytes.prefix, ArgumentBytes(common, arguments.prefix));
  IteratorOptions options;
  options.fill_cache = false;
  options.lower = bytes.from;
  options.upper = bytes.to;
  options.prefix = bytes.prefix;
  return options;
}

Result<std::string> ToLine(ScanFormat format, const Records& at, std::uint64_t now_ms) {
  if (at.is_collection()) {
    ASSIGN_OR_RETURN(const ShownCollection shown, ShownCollection::Open(at, now_ms));
    if (!shown.exists()) return Error(Code::kConflict, "all fields of the hash have expired");
    return CollectionPreview(format, shown);
  }
  const std::string_view key = at.key();
  const std::string_view value = at.value();
  switch (format) {
    case ScanFormat::kText:
      return Readable(key) + "  " + Readable(value);
    case ScanFormat::kHex:
      return HexEncode(key) + "\t" + HexEncode(value);
    case ScanFormat::kTsv:
      return ToTsvLine(key, value);
    case ScanFormat::kJsonl:
      return ToJsonLine(key, value, at.expires_at(), MillisecondEnd(at.expires_at_ms()));
    case ScanFormat::kCsv:
      return ToCsvLine(key, value);
  }
  return std::string();
}

}  // namespace beachdb::tools
