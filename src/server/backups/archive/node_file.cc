#include "archive/node_file.h"

#include <fmt/format.h>

#include "archive/text_object.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/text_line.h"
#include "io/labelled_file.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {

std::string NodeFile::Encode(std::initializer_list<std::uint64_t> numbers) const {
  return EncodeTextLine(fmt::format("{}1 {}", label, fmt::join(numbers, " ")));
}

std::optional<std::vector<std::uint64_t>> NodeFile::Decode(std::string_view line,
                                                           std::size_t count) const {
  const Result<std::string> words = DecodeTextLine(line, name);
  if (!words.ok() || !words->starts_with(label)) return std::nullopt;
  const std::string fields = words->substr(label.size()) + ' ';
  std::string_view rest = fields;
  if (TakeField(rest, ' ') != "1") return std::nullopt;
  std::vector<std::uint64_t> numbers;
  while (const auto number = ParsePlainNumber(TakeField(rest, ' '))) numbers.push_back(*number);
  if (numbers.size() != count || !rest.empty()) return std::nullopt;
  return numbers;
}

std::string NodeFile::PathIn(const std::string& directory) const {
  return JoinPath(directory, name);
}

Result<std::optional<std::string>> NodeFile::Read(FileSystem& fs,
                                                  const std::string& directory) const {
  return ReadLabelledFile(fs, PathIn(directory), label);
}

Status NodeFile::Write(FileSystem& fs, const std::string& directory, std::string_view line) const {
  const std::string path = PathIn(directory);
  ASSIGN_OR_RETURN(const std::optional<std::string> ours, Read(fs, directory));
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (!ours && kind != NameKind::kNothing) {
    return Error(Code::kInvalidArgument,
                 path + " is not a file of beachd, but the archive needs that name: move it away");
  }
  return ReplaceFileDurably(fs, directory, name, line);
}

std::string NodeFile::DamageText(const std::string& directory) const {
  return PathIn(directory) + " is damaged, so this server ignores it and writes it again";
}

}  // namespace beachdb::archive
