// A shared_ptr for what many threads take and let go of all the time, as every scan does with the
// tables that it walks: one count for all of them would be a cache line that travels from processor
// to processor. Here a few copies have a count each, in a line of its own, and every thread takes
// after the copy of its number. The object lives until the last of them is gone.
//
// Thread safety: Take from any thread, like any const use; references may end on another one.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/thread_number.h"

namespace beachdb {

template <typename T>
class SpreadPointer {
 public:
  explicit SpreadPointer(const std::shared_ptr<T>& object) {
    for (std::shared_ptr<T>& copy : copies_) {
      copy = std::shared_ptr<T>(std::make_shared<Holder>(object), object.get());
    }
  }

  std::shared_ptr<T> Take() const { return copies_[ThreadNumber() % kCopies]; }

 private:
  static constexpr std::size_t kCopies = 8;
  // make_shared puts the count in front of it, so that has a line for itself, too.
  struct alignas(64) Holder {
    explicit Holder(std::shared_ptr<T> held) : object(std::move(held)) {}
    std::shared_ptr<T> object;
  };

  std::array<std::shared_ptr<T>, kCopies> copies_;
};

}  // namespace beachdb
