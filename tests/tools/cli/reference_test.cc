// Generates docs/reference/beach.md from the declarations behind `beach --help`. The test fails if
// the page is out of date (see generated_page.h).
#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/support/generated_page.h"
#include "tools/beach/command_line.h"
#include "tools/cli/command_model.h"

namespace beachdb::tools::reference_test {
namespace {

using generated_page::CheckOrUpdatePage;
using generated_page::InlineCode;

// An argument or an option is described only once if this many commands have it.
constexpr std::ptrdiff_t kSharedByMin = 3;

// An argument or an option. Two parameters are equal only if their descriptions are equal too.
struct Parameter {
  std::string name;   // for example "KEY" or "--from"
  std::string value;  // empty unless the parameter is an option with a value
  std::string about;

  bool operator==(const Parameter&) const = default;
};
using Parameters = std::vector<Parameter>;

bool Contains(const Parameters& parameters, const Parameter& parameter) {
  return std::find(parameters.begin(), parameters.end(), parameter) != parameters.end();
}

// Returns the parameters of `command` that have a description and are not in `omitted`.
Parameters ParametersOf(const CommandModel& command, const Parameters& omitted) {
  Parameters parameters;
  parameters.reserve(command.arguments.size() + command.options.size());
  for (const ArgumentModel& argument : command.arguments)
    parameters.push_back({argument.name, "", argument.about});
  for (const OptionModel& option : command.options)
    parameters.push_back({option.names.back(), option.value, option.about});
  std::erase_if(parameters, [&](const Parameter& parameter) {
    return parameter.about.empty() || Contains(omitted, parameter);
  });
  return parameters;
}

// Returns the parameters of all commands below `parent`, with repetitions.
Parameters ParametersBelow(const CommandModel& parent, const Parameters& global) {
  Parameters all;
  for (const CommandModel& command : parent.commands) {
    for (const Parameters& part : {ParametersOf(command, global), ParametersBelow(command, global)})
      all.insert(all.end(), part.begin(), part.end());
  }
  return all;
}

Parameters SharedParameters(const CommandModel& program, const Parameters& global) {
  const Parameters all = ParametersBelow(program, global);
  Parameters shared;
  std::set<std::string> names;
  for (const Parameter& parameter : all) {
    if (std::count(all.begin(), all.end(), parameter) < kSharedByMin) continue;
    if (Contains(shared, parameter)) continue;
    EXPECT_TRUE(names.insert(parameter.name).second)
        << "the page cannot refer to " << parameter.name << ", which has two shared descriptions";
    shared.push_back(parameter);
  }
  return shared;
}

// Converts a help text into a line of Markdown, in which "<tab>" must not look like HTML.
std::string MarkdownLine(std::string_view help) {
  std::string line;
  for (const char c : help) line += c == '<' ? "&lt;" : std::string(1, c == '\n' ? ' ' : c);
  return line;
}

// Returns a Markdown list. A table could not show "text|hex" alike on GitHub and in MkDocs.
std::string ParameterList(const Parameters& parameters) {
  std::string list = parameters.empty() ? "" : "\n";
  for (const auto& [name, value, about] : parameters) {
    list +=
        fmt::format("- `{}{}{}`: {}\n", name, value.empty() ? "" : " ", value, MarkdownLine(about));
  }
  return list;
}

// Returns the exit codes with which the help of `command` ends, or "" if it has none.
std::string ExitCodeParagraph(const CommandModel& command) {
  const std::size_t at = command.footer.find("Exit codes: ");
  return at == std::string::npos ? "" : "\n" + MarkdownLine(command.footer.substr(at)) + "\n";
}

std::string Usage(const std::string& path, const CommandModel& command) {
  std::string usage = "beach " + path;
  if (!command.commands.empty()) usage += " COMMAND";
  return InlineCode(usage + Synopsis(command));
}

// Returns a section for each command below `parent`, whose own name and a space are in `prefix`.
std::string CommandSections(const CommandModel& parent, const std::string& prefix,
                            const Parameters& global, const Parameters& shared) {
  std::string text;
  for (const CommandModel& command : parent.commands) {
    const std::string path = prefix + command.name;
    Parameters own;
    std::vector<std::string> shared_options;
    for (const Parameter& parameter : ParametersOf(command, global)) {
      if (!Contains(shared, parameter)) {
        own.push_back(parameter);
      } else if (parameter.name.starts_with('-')) {
        shared_options.push_back(InlineCode(parameter.name));
      }
    }
    text += fmt::format("\n{} {}\n\n{}: {}.\n{}", prefix.empty() ? "##" : "###", path,
                        Usage(path, command), MarkdownLine(command.about), ParameterList(own));
    if (!shared_options.empty())
      text += fmt::format("\nShared options: {}\n", fmt::join(shared_options, ", "));
    text += ExitCodeParagraph(command) + CommandSections(command, path + " ", global, shared);
  }
  return text;
}

TEST(ReferenceTest, TheBeachPageIsCurrent) {
  CommandModel program;
  DescribeBeach([&](const CLI::App& app) { program = DescribeCommand(app); });
  const Parameters global = ParametersOf(program, {});
  const Parameters shared = SharedParameters(program, global);
  CheckOrUpdatePage(
      "docs/reference/beach.md",
      fmt::format("\n## Global options and exit codes\n{}{}\n## Shared arguments and options\n{}{}",
                  ParameterList(global), ExitCodeParagraph(program), ParameterList(shared),
                  CommandSections(program, "", global, shared)));
}

}  // namespace
}  // namespace beachdb::tools::reference_test
