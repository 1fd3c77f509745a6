// A shared_ptr with a sharded reference count. Use it for objects that many threads acquire and
// release constantly, such as the set of tables that every scan uses. With a single reference
// count, all threads would contend for one cache line. This class therefore keeps several copies of
// the pointer, each with its own count in its own cache line. A thread's number determines which
// copy the thread uses. The object is destroyed when no copy has any references left.
//
// Take is thread-safe, and the references that it returns may be released on any thread.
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
  // make_shared stores the reference count just before the Holder, so this alignment also gives the
  // count a cache line of its own.
  struct alignas(64) Holder {
    explicit Holder(std::shared_ptr<T> held) : object(std::move(held)) {}
    std::shared_ptr<T> object;
  };

  std::array<std::shared_ptr<T>, kCopies> copies_;
};

}  // namespace beachdb
