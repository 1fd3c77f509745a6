#include "daemon/startup/redis_conf.h"

#include <fcntl.h>
#include <glob.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "io/posix_error.h"
#include "protocol/resp_parser.h"
#include "protocol/words.h"
#include "service/directives/directive_values.h"
#include "service/errors.h"
#include "service/settings.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;

// Removes the first line from `text`, and returns it without its indentation. A lone CR ends a line
// too, because the first comment would otherwise hide the whole file.
std::string_view TakeConfLine(std::string_view& text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  if (text.starts_with('\r')) text.remove_prefix(1);
  if (text.starts_with('\n')) text.remove_prefix(1);
  while (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
  return line.substr(std::min(line.find_first_not_of(" \t\v\f"), line.size()));
}

Result<Directive> ParseConfLine(std::string_view line, const std::string& origin) {
  const std::optional<std::vector<std::string>> words = protocol::SplitQuotedWords(line);
  if (!words) return InvalidArgument("unbalanced quotes: close each quote, and end the word there");
  const std::string name = protocol::Lower(words->front());
  if (name.find('=') != std::string::npos || (words->size() > 2 && (*words)[1] == "="))
    return InvalidArgument(
        "redis.conf has no '=' after a name: remove it, or name a TOML file with --config");
  if (service::FindDirective(name) != nullptr || service::FindSetting(name).ok())
    return Directive{name, {words->begin() + 1, words->end()}, origin};
  // Any other word could be a password that has slipped.
  const bool looks_like_name =
      words->size() > 1 &&
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos;
  if (!looks_like_name)
    return InvalidArgument("expected the name of a directive, a plain space and a value");
  return InvalidArgument(
      fmt::format("no such directive: {:.64} (correct or remove it; docs/reference/redis-conf.md "
                  "lists the directives)",
                  name));
}

Error UnreadableConf(const std::string& path) {
  const int error = errno;
  return InvalidArgument(PosixError("cannot read the configuration file " + path, error).message());
}

// Reads up to the end, or until the text exceeds the limit. A pipe has no size to ask for.
Result<std::string> ReadConfText(int descriptor, const std::string& path) {
  std::string text;
  for (std::array<char, 4096> buffer{}; text.size() <= ConfReader::kBytesMax;) {
    const ssize_t count = ::read(descriptor, buffer.data(), buffer.size());
    if (count == 0) break;
    if (count < 0 && errno != EINTR) return UnreadableConf(path);
    if (count > 0) text.append(buffer.data(), count);
  }
  return text;
}

// Returns the sorted paths that match. A folder that exists but cannot be listed is an error,
// because its files may restrict access.
Result<std::vector<std::string>> PathsMatching(const std::string& pattern) {
  glob_t found{};
  const auto is_fatal = [](const char*, int error) {
    return error == ENOENT || error == ENOTDIR ? 0 : 1;
  };
  const int code = ::glob(pattern.c_str(), 0, is_fatal, &found);
  std::vector<std::string> paths(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  if (code == 0 || code == GLOB_NOMATCH) return paths;
  return InvalidArgument("cannot list " + pattern + ": check the permissions of its folders");
}

}  // namespace

Result<std::vector<Directive>> ParseRedisConf(std::string_view text, std::string_view file) {
  if (text.find('\0') != std::string_view::npos)
    return InvalidArgument(
        fmt::format("{} is UTF-16 or is not a text file: save it as UTF-8", file));
  std::vector<Directive> directives;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = TakeConfLine(text);
    if (line.empty() || line.starts_with('#')) continue;
    const std::string origin = fmt::format("{}:{}: ", file, number);
    ASSIGN_OR_RETURN(Directive directive, ParseConfLine(line, origin).WithContext(origin));
    directives.push_back(std::move(directive));
  }
  return directives;
}

Result<std::string> ConfReader::TextOf(const std::string& path) {
  if (const auto kept = pipes_.find(path); kept != pipes_.end()) return kept->second;
  const bool is_input = path == "-" || path == "/dev/stdin";
  const int descriptor =
      is_input ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return UnreadableConf(path);
  Result<std::string> text = ReadConfText(descriptor, path);
  if (text.ok() && (is_input || ::lseek(descriptor, 0, SEEK_CUR) < 0)) pipes_[path] = *text;
  ::close(descriptor);
  return text;
}

Status ConfReader::ReadFile(const std::string& path, std::vector<Directive>& out) {
  for (const std::string& open : open_files_) {
    // A file that cannot be examined fails when it is read.
    if (std::error_code unknown; std::filesystem::equivalent(open, path, unknown))
      return InvalidArgument(path + " includes itself: remove this include");
  }
  ASSIGN_OR_RETURN(const std::string text, TextOf(path));
  bytes_ += text.size();
  if (++files_ > kFilesMax || bytes_ > kBytesMax || open_files_.size() == kDepthMax) {
    return InvalidArgument(fmt::format(
        "{} makes the configuration too large: the limits are {} files, {} levels and {} MiB", path,
        kFilesMax, kDepthMax, kBytesMax >> 20));
  }
  ASSIGN_OR_RETURN(std::vector<Directive> directives,
                   ParseRedisConf(text, path == "-" ? "standard input" : path));
  open_files_.push_back(path);
  for (Directive& directive : directives) RETURN_IF_ERROR(Expand(std::move(directive), out));
  open_files_.pop_back();
  return OkStatus();
}

Status ConfReader::Include(const std::string& pattern, std::vector<Directive>& out) {
  if (pattern.find_first_of("*?[") == std::string::npos) return ReadFile(Resolve(pattern), out);
  std::string literal_directory;
  for (const char c : directory_.string()) {
    if (std::string_view("*?[\\").find(c) != std::string_view::npos) literal_directory += '\\';
    literal_directory += c;
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                   PathsMatching(std::filesystem::path(literal_directory) / pattern));
  for (const std::string& path : paths) RETURN_IF_ERROR(ReadFile(path, out));
  return OkStatus();
}

Status ConfReader::Expand(Directive directive, std::vector<Directive>& out) {
  if (directive.name == "include" || directive.name == "dir") {
    const std::string context = directive.origin + directive.name + ": ";
    if (directive.values.size() != 1)
      return InvalidArgument(context + "expected one path: put a path with spaces in quotes");
    std::string& path = directive.values.front();
    if (directive.name == "include") {
      RETURN_IF_ERROR(service::CheckForHiddenFlags(directive.values).WithContext(context));
      return Include(path, out).WithContext(context);
    }
    if (!directive.has_own_meaning) {
      path = Resolve(path);
      directory_ = path;
    }
  }
  out.push_back(std::move(directive));
  return OkStatus();
}

std::string ConfReader::Resolve(const std::string& path) const {
  return path.empty() ? path : (directory_ / path).string();
}

}  // namespace beachdb::server
