// Adds command-line options whose value is a number or one of a few words. For an invalid value,
// the error states what was expected and what was found.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
class Option;
}  // namespace CLI

namespace beachdb::tools {

// Adds an option whose value is an integer, written in decimal or in hex with the prefix 0x.
// `least` is the minimum allowed value.
CLI::Option* AddNumber(CLI::App& app, const std::string& name, std::uint64_t least,
                       const std::string& about, std::function<void(std::uint64_t)> take);
CLI::Option* AddNumber(CLI::App& app, const std::string& name, std::uint64_t least,
                       const std::string& about, std::uint64_t& number);

// Adds an option that takes a number of seconds, or a number with the unit s, m, h or d.
CLI::Option* AddSeconds(CLI::App& app, const std::string& name, const std::string& about,
                        std::function<void(std::uint64_t)> take);

// Adds an option whose value must be one of `words`. The callback `take` receives the index of the
// chosen word.
CLI::Option* AddWord(CLI::App& app, const std::string& name, std::vector<std::string> words,
                     const std::string& about, std::function<void(std::size_t)> take);

template <typename T>
using Choices = std::vector<std::pair<std::string, T>>;

template <typename T>
CLI::Option* AddChoice(CLI::App& app, const std::string& name, const Choices<T>& choices,
                       const std::string& about, T& choice) {
  std::vector<std::string> words;
  for (const auto& [word, meaning] : choices) words.push_back(word);
  return AddWord(app, name, std::move(words), about,
                 [choices, &choice](std::size_t i) { choice = choices[i].second; });
}

// Suggests a correction for the misspelled `word`. Returns the most similar entry of `known`, or ""
// if no entry is similar enough.
std::string_view NearestWord(std::string_view word, const std::vector<std::string>& known);

}  // namespace beachdb::tools
