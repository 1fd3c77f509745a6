#include "objects/aws/profile_file.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "objects/ascii.h"

namespace beachdb::objects {
namespace {

constexpr std::size_t kGroupNameBytesMax = 256;

// Removes the comment, which starts with '#' or ';' at the start of the line or after a blank.
std::string_view WithoutComment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const bool after_blank = at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t';
    if (after_blank && (line[at] == '#' || line[at] == ';')) return line.substr(0, at);
  }
  return line;
}

// Turns the text between the brackets, such as ` profile  "backup"`, into "profile backup".
std::string SectionName(std::string_view text) {
  text = TrimBlanks(text);
  const std::size_t blank = text.find_first_of(" \t");
  if (blank == std::string_view::npos) return std::string(text);
  std::string_view name = TrimBlanks(text.substr(blank));
  if (name.size() > 2 && name.front() == name.back() && (name[0] == '"' || name[0] == '\'')) {
    name = name.substr(1, name.size() - 2);
  }
  return fmt::format("{} {}", text.substr(0, blank), name);
}

class ProfileParser {
 public:
  // Adds a line without its comment. Returns what is wrong with it, or nullptr.
  const char* Add(std::string_view line) {
    const std::string_view text = TrimBlanks(line);
    if (text.empty()) return nullptr;
    const std::size_t indent = line.find_first_not_of(" \t");
    const bool inner = outer_indent_ && indent > *outer_indent_;
    if (text.front() == '[') return AddSection(text);
    if (section_ == nullptr) return "expected a section, such as [default]";
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      // An indented line can continue a long value. No setting that we use has such a value.
      return inner ? nullptr : "expected 'name = value'";
    }
    std::string name = AsciiLower(TrimBlanks(text.substr(0, equals)));
    const std::string_view value = TrimBlanks(text.substr(equals + 1));
    if (inner && !group_.empty()) {
      name.insert(0, group_);
    } else {
      // Each setting of a group repeats the group's name, which would multiply a long one.
      if (value.empty() && name.size() > kGroupNameBytesMax) return "the name is too long";
      outer_indent_ = indent;
      group_ = value.empty() ? name + '.' : std::string();
    }
    if (value.empty()) {
      section_->erase(name);
    } else {
      (*section_)[name] = value;
    }
    return nullptr;
  }

  ProfileFile Finish() { return std::move(file_); }

 private:
  const char* AddSection(std::string_view text) {
    const std::size_t close = text.find(']');
    if (close == std::string_view::npos) return "expected ']' after the name of the section";
    section_ = &file_[SectionName(text.substr(1, close - 1))];
    outer_indent_.reset();
    group_.clear();
    return nullptr;
  }

  ProfileFile file_;
  ProfileSection* section_ = nullptr;
  std::optional<std::size_t> outer_indent_;  // of the last setting outside a group
  std::string group_;                        // the name of the open group and a dot, or empty
};

}  // namespace

Result<ProfileFile> ParseProfileFile(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  ProfileParser parser;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    if (const char* fault = parser.Add(WithoutComment(text.substr(0, end)))) {
      return Error(Code::kInvalidArgument, fmt::format("line {}: {}", number, fault));
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parser.Finish();
}

}  // namespace beachdb::objects
