// Reads and changes parts of the string under a command's first key.
//
// A change to a plain string rewrites all of it. The editor therefore converts a plain string into
// chunks if the change leaves it larger than the option inline-size, unless a member of the cluster
// could not read them. Only a command that replaces the whole string makes it plain again.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "service/call.h"
#include "types/string/chunk_editor.h"

namespace beachdb::service {

class StringEditor {
 public:
  // Opens the string, which is empty if the key does not exist.
  static Result<StringEditor> Open(Call& call);

  std::uint64_t size() const { return size_; }
  bool is_changed() const { return is_changed_; }

  // Fills `out` with the bytes from `offset` on, including the editor's own changes. The bytes
  // beyond the size are zeros.
  Status Read(std::uint64_t offset, std::span<char> out);
  // Pads the string with zeros to at least `end` bytes. Returns an error if `end` exceeds
  // max-value-size. REQUIRES: Write has not been called.
  Status Extend(std::uint64_t end);
  // Overwrites the bytes from `offset` on. REQUIRES: offset + bytes.size() <= size().
  Status Write(std::uint64_t offset, std::string_view bytes);
  // Stores the string with its former TTL. The editor must not be used afterwards.
  Status Save();

 private:
  explicit StringEditor(Call& call) : call_(&call) {}
  // Sets `copy_` or `chunks_` to a string of `size_` bytes that can be changed.
  Status PrepareChange();

  Call* call_;
  std::uint64_t size_ = 0;
  bool is_changed_ = false;
  Value plain_;
  std::string* copy_ = nullptr;  // the bytes of plain_ once they are changed
  std::optional<types::ChunkEditor> chunks_;
};

// Returns a copy of the plain string `old` that is padded with zeros to at least `size` bytes.
// Call::Put stores the result without copying it again.
Result<std::string*> PaddedCopy(Call& call, const Value& old, std::uint64_t size);

// Writes a value that the command has read from the database and not changed. The option
// max-value-size does not apply, because a tool or a former setting may have stored a larger one.
Status PutStoredValue(Call& call, std::string_view key, const Value& value);

}  // namespace beachdb::service
