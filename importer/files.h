// Small helpers for files and messages that all parts of the importer use.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::importer {

// Owns a file descriptor, or holds -1.
class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  ~Descriptor();

  int number() const { return number_; }

 private:
  int number_;
};

// Returns the names in a directory, sorted.
Result<std::vector<std::string>> ListSorted(const std::string& directory);

// Returns the first `size` bytes of a file, or the whole file if it is shorter.
Result<std::string> ReadStart(const std::string& path, std::size_t size);

// Removes a directory with all of its contents. It does not follow symbolic links.
Status RemoveTree(const std::string& directory);

// Returns a key or a name in quotes, escaped and shortened for a message.
std::string Quoted(std::string_view bytes);

// Prints one line on stderr, after the program's name.
void Say(std::string_view message);

}  // namespace beachdb::importer
