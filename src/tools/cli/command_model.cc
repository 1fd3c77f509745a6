#include "tools/cli/command_model.h"

#include <algorithm>
#include <string_view>

#include <CLI/CLI.hpp>

namespace beachdb::tools {
namespace {

// Splits a text such as "text|hex|tsv" into its choices. Returns an empty list if the text has no
// '|'.
std::vector<std::string> ChoicesIn(const std::string& text) {
  if (text.find('|') == std::string::npos) return {};
  std::vector<std::string> choices;
  std::size_t begin = 0;
  for (;;) {
    const std::size_t bar = text.find('|', begin);
    choices.push_back(text.substr(begin, bar - begin));
    if (bar == std::string::npos) return choices;
    begin = bar + 1;
  }
}

OptionModel DescribeOption(const CLI::Option& option) {
  OptionModel model;
  for (const std::string& name : option.get_snames()) model.names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) model.names.push_back("--" + name);
  model.about = option.get_description();
  model.required = option.get_required();
  if (option.get_items_expected_max() > 0) {
    const std::string& text = option.get_option_text();
    model.value = !text.empty() ? text : option.get_type_name();
    // Remove the ":validator" suffix that CLI11 appends to the name of the value's type.
    model.value = model.value.substr(0, model.value.find(':'));
    model.choices = ChoicesIn(text);
  }
  return model;
}

}  // namespace

CommandModel DescribeCommand(const CLI::App& app) {
  CommandModel model;
  model.name = app.get_name();
  model.about = app.get_description();
  model.footer = app.get_footer();
  for (const CLI::Option* option : app.get_options()) {
    // Skip hidden options, which CLI11 marks with an empty group name.
    if (option->get_group().empty()) continue;
    if (option->nonpositional()) {
      model.options.push_back(DescribeOption(*option));
    } else {
      const std::string name = option->get_name(true);
      constexpr std::string_view kFiles[] = {"FILE", "DIR", "SRC", "DST", "DB1", "DB2"};
      model.arguments.push_back(
          {.name = name,
           .about = option->get_description(),
           .required = option->get_required(),
           .repeats = option->get_expected_max() > 1,
           .is_file = std::find(std::begin(kFiles), std::end(kFiles), name) != std::end(kFiles),
           .choices = ChoicesIn(option->get_option_text())});
    }
  }
  for (const CLI::App* command : app.get_subcommands({})) {
    model.commands.push_back(DescribeCommand(*command));
  }
  return model;
}

std::string Synopsis(const CommandModel& command) {
  std::string text;
  for (const OptionModel& option : command.options) {
    if (option.required) text += " " + option.names.back() + " " + option.value;
  }
  for (const ArgumentModel& argument : command.arguments) {
    const std::string name = argument.name + (argument.repeats ? "..." : "");
    text += argument.required ? " " + name : " [" + name + "]";
  }
  return text;
}

}  // namespace beachdb::tools
