// Describes a program's commands and options as plain data. The data comes from the same CLI11
// declarations as --help, and is used to generate shell completions and manual pages.
#pragma once

#include <string>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
}  // namespace CLI

namespace beachdb::tools {

struct OptionModel {
  std::vector<std::string> names;  // for example "--from" or "-h"
  // The name that --help shows for the option's value, such as "DIR". It is empty if the option
  // takes no value.
  std::string value;
  std::vector<std::string> choices;  // the allowed values; empty if any value is allowed
  std::string about;
  bool required = false;
};

struct ArgumentModel {
  std::string name;  // for example "KEY"
  std::string about;
  bool required = false;
  bool repeats = false;
  bool is_file = false;  // true for the path of a file or a directory
  std::vector<std::string> choices;
};

struct CommandModel {
  std::string name;
  std::string about;
  std::string footer;  // the examples and notes at the end of --help
  std::vector<OptionModel> options;
  std::vector<ArgumentModel> arguments;
  std::vector<CommandModel> commands;
};

CommandModel DescribeCommand(const CLI::App& app);

// Returns the required options and the arguments of a command, each after a space, for example
// " --to DIR KEY [FILE...]".
std::string Synopsis(const CommandModel& command);

}  // namespace beachdb::tools
