// Reads files in the format of redis.conf. A line has a name and its values, which are quoted as in
// an inline request. A line that starts with '#' is a comment.
//
// Errors have the code kInvalidArgument. They name the file and the line, but never quote the line,
// because it may hold a password.
#pragma once

#include <cstddef>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::server {

// A line of redis.conf, or a flag. Its name is that of a directive of Redis or of an option.
struct Directive {
  std::string name;  // in lower case
  std::vector<std::string> values;
  std::string origin;  // precedes the name in an error, such as "redis.conf:12: " or "--"
  // Whether `port` and `dir` are the server's own options instead of Redis's directives.
  bool has_own_meaning = false;
};

// Returns the directives of one file, without following `include`.
Result<std::vector<Directive>> ParseRedisConf(std::string_view text, std::string_view file);

// The texts of pipes and of standard input, by path. A reload could not read them again.
using PipeTexts = std::map<std::string, std::string>;

// Replaces each `include` by the directives of its files. Redis changes its working directory at
// each `dir`, so this class follows those too.
class ConfReader {
 public:
  static constexpr std::size_t kFilesMax = 1000;
  static constexpr std::size_t kDepthMax = 32;
  static constexpr std::size_t kBytesMax = 16u << 20;  // of all files together

  explicit ConfReader(PipeTexts& pipes) : pipes_(pipes) {}

  // Appends the directives of a file to `out`. The path "-" stands for standard input.
  Status ReadFile(const std::string& path, std::vector<Directive>& out);
  // Appends the directive, or those that it includes, to `out`. The value of `dir` is resolved.
  Status Expand(Directive directive, std::vector<Directive>& out);
  // Returns the path of the file that Redis would open after the directives so far.
  std::string Resolve(const std::string& path) const;

 private:
  Result<std::string> TextOf(const std::string& path);
  Status Include(const std::string& pattern, std::vector<Directive>& out);

  PipeTexts& pipes_;
  std::filesystem::path directory_;
  std::vector<std::string> open_files_;
  std::size_t files_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb::server
