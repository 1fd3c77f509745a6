// A string that is built by appending, and allocates no memory up to kInlineSize bytes. It serves
// for the keys and values that a command builds only to pass them to Records.
#pragma once

#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"

namespace beachdb::types {

template <std::size_t kInlineSize>
class SmallBytes {
 public:
  SmallBytes() {}  // NOLINT(*-use-equals-default): `SmallBytes()` must not fill inline_ with zeros.

  SmallBytes& Append(std::string_view bytes) {
    if (size_ + bytes.size() > kInlineSize) [[unlikely]] {
      if (size_ <= kInlineSize) large_.assign(inline_, size_);
      large_.append(bytes);
    } else if (constexpr std::size_t kShortBytes = 32; bytes.size() <= kShortBytes) {
      CopyBytes(inline_ + size_, bytes);
    } else {
      std::memcpy(inline_ + size_, bytes.data(), bytes.size());
    }
    size_ += bytes.size();
    return *this;
  }
  SmallBytes& Append(char byte) { return Append({&byte, 1}); }

  std::size_t size() const { return size_; }
  // NOLINTNEXTLINE(*-explicit-*)
  operator std::string_view() const {
    return {size_ > kInlineSize ? large_.data() : inline_, size_};
  }

 protected:
  // Adds `count` bytes, which the caller must write. REQUIRES: size() + count <= kInlineSize.
  char* Extend(std::size_t count) {
    INVARIANT(size_ + count <= kInlineSize);
    size_ += count;
    return inline_ + size_ - count;
  }

 private:
  std::size_t size_ = 0;
  std::string large_;
  char inline_[kInlineSize];
};

}  // namespace beachdb::types
