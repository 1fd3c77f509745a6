// The contents of a simulated file, stored as copy-on-write pages. Pages of zeros are not stored.
// An image of a whole disk can therefore be copied in microseconds, and a preallocated WAL file
// uses memory only for the pages that were written.
//
// This class is not thread-safe. Even two different SparseBytes objects must not be used
// concurrently if one is a copy of the other, because copies share pages.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb {

class SparseBytes {
 public:
  static constexpr std::size_t kPage = 4096;  // bytes

  std::uint64_t size() const { return size_; }
  // Truncates or extends the file. New bytes read as zeros, even if they held data before an
  // earlier truncation.
  void Resize(std::uint64_t size);

  // Reads into `out` from `offset` and returns the number of bytes read. The read is short only at
  // the end of the file.
  std::size_t Read(std::uint64_t offset, std::span<char> out) const;
  std::string ToString() const;

  // Write and WriteZeros overwrite the bytes at `offset`, and extend the file if necessary.
  void Write(std::uint64_t offset, std::string_view data);
  void WriteZeros(std::uint64_t offset, std::uint64_t size);

  // Returns the kPage bytes of the page at `index`. Returns nullptr if the page is not stored,
  // because it is all zeros or is beyond the end of the file.
  const char* PageAt(std::uint64_t index) const;

 private:
  using Page = std::array<char, kPage>;
  char* MutablePage(std::uint64_t index);

  std::uint64_t size_ = 0;
  // The pages of the file. A page that is nullptr or beyond the end of the vector reads as zeros.
  std::vector<std::shared_ptr<Page>> pages_;
};

// Returns whether every byte of `data` is zero.
bool AllZeros(std::string_view data);

}  // namespace beachdb
