// Options whose value is a number or one of a few words: taken as people mean it, or refused in a
// sentence that names what was expected and what was found.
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

// A whole number, decimal or with 0x in front, at least `least`.
CLI::Option* AddNumber(CLI::App& app, const std::string& name, std::uint64_t least,
                       const std::string& about, std::function<void(std::uint64_t)> take);
CLI::Option* AddNumber(CLI::App& app, const std::string& name, std::uint64_t least,
                       const std::string& about, std::uint64_t& number);

// Adds an option that takes a number of seconds, or a number with the unit s, m, h or d.
CLI::Option* AddSeconds(CLI::App& app, const std::string& name, const std::string& about,
                        std::function<void(std::uint64_t)> take);

// `take` hears the place of the word among `words`.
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

// The word of `known` that was meant by `word`, which is none of them; empty: who knows.
std::string_view NearestWord(std::string_view word, const std::vector<std::string>& known);

}  // namespace beachdb::tools
