#include "format/file_names.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/parse_number.h"

namespace beachdb {

namespace {

constexpr std::string_view kTableSuffix = ".sst";
constexpr std::string_view kLogSuffix = ".wal";
constexpr std::string_view kNextCurrentPrefix = "CURRENT-";
constexpr std::string_view kNextCurrentSuffix = ".tmp";
constexpr std::size_t kDigitsMin = 6;

// Parses the number in a file name, or returns nullopt if `digits` is not a valid number. The
// digits must be zero-padded exactly as the format "{:06}" pads them, so that two different names
// never map to the same file number.
std::optional<std::uint64_t> ParseFileNumber(std::string_view digits) {
  if (digits.size() < kDigitsMin || digits.size() > 20) return std::nullopt;
  if (digits.size() > kDigitsMin && digits[0] == '0') return std::nullopt;
  return ParseNumber<std::uint64_t>(digits);
}

std::optional<ParsedName> Numbered(FileType type, std::string_view digits) {
  const std::optional<std::uint64_t> number = ParseFileNumber(digits);
  if (!number.has_value()) return std::nullopt;
  return ParsedName{type, *number};
}

}  // namespace

std::string TableName(std::uint64_t number) { return fmt::format("{:06}{}", number, kTableSuffix); }
std::string LogName(std::uint64_t number) { return fmt::format("{:06}{}", number, kLogSuffix); }
std::string ManifestName(std::uint64_t number) {
  return fmt::format("{}{:06}", kManifestPrefix, number);
}

std::string OtherNextCurrentName(std::uint64_t manifest_number) {
  return fmt::format("{}{:06}{}", kNextCurrentPrefix, manifest_number, kNextCurrentSuffix);
}

std::string JoinPath(std::string_view directory, std::string_view name) {
  std::string path(directory);
  if (!path.empty() && path.back() != '/') path += '/';
  path += name;
  return path;
}

std::optional<ParsedName> ParseFileName(std::string_view name) {
  if (name == kCurrentName) return ParsedName{FileType::kCurrent};
  if (name == kIdentityName) return ParsedName{FileType::kIdentity};
  if (name == kLockName) return ParsedName{FileType::kLock};
  if (name == kEventsName) return ParsedName{FileType::kEvents};
  if (name == kReserveName) return ParsedName{FileType::kReserve};
  if (name == kIngestedName) return ParsedName{FileType::kIngested};
  if (name == kNextCurrentName || name == kRestoringName) return ParsedName{FileType::kTemporary};
  if (name.starts_with(kManifestPrefix)) {
    return Numbered(FileType::kManifest, name.substr(kManifestPrefix.size()));
  }
  if (name.ends_with(kTableSuffix)) {
    return Numbered(FileType::kTable, name.substr(0, name.size() - kTableSuffix.size()));
  }
  if (name.ends_with(kLogSuffix)) {
    return Numbered(FileType::kLog, name.substr(0, name.size() - kLogSuffix.size()));
  }
  if (name.starts_with(kNextCurrentPrefix) && name.ends_with(kNextCurrentSuffix)) {
    name.remove_prefix(kNextCurrentPrefix.size());
    name.remove_suffix(std::min(name.size(), kNextCurrentSuffix.size()));
    if (ParseFileNumber(name)) return ParsedName{FileType::kTemporary};
  }
  return std::nullopt;
}

}  // namespace beachdb
