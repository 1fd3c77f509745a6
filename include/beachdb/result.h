// Error handling. BeachDB returns errors as values. A call that can fail returns Result<T>, or
// Status if it has no value to return.
//
// There are only a few error codes, one for each way in which a caller should react. The message
// gives the details, such as the file, the offset, the expected and actual values, and the remedy.
// A missing key is not an error: the lookup returns an empty optional.
//
// Thread safety: an Error is immutable, so it and its copies may be read from any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace beachdb {

enum class Code : unsigned char {
  kInvalidArgument = 1,  // The call or one of its arguments is invalid. Fix the calling code.
  kCorruption,           // Stored data is damaged. Restore a backup, or run `beach salvage`.
  kIoError,              // A system call failed. Read the message, then reopen the database.
  // The disk is full. Free some space and retry. There is no need to reopen the database.
  kNoSpace,
  kBusy,          // A resource, such as the directory lock, is in use. Retry later.
  kConflict,      // A precondition of the write does not hold. Read the data again, then retry.
  kNotSupported,  // The data has a newer format, or needs a feature that this build lacks.
  kShutDown,      // The database is closed, or became read-only after a failed sync. Reopen it.
  // The change feed cannot continue from this position. Start again from a snapshot.
  kNotRetained,
};

// Returns a readable name for `code`, such as "corruption" or "I/O error".
[[nodiscard]] std::string_view CodeName(Code code);

template <typename T>
class Result;

// An error code with a message. It is one pointer, and its copies share the message. Errors are
// rare and almost every function can return one, so the code that handles them is not inline.
class [[nodiscard]] Error {
 public:
  [[gnu::cold]] Error(Code code, std::string message);
  Error(const Error& other) noexcept : details_(other.details_) {
    if (details_ != nullptr) Retain(details_);
  }
  // Afterwards, `other` may only be assigned or destroyed.
  Error(Error&& other) noexcept : details_(std::exchange(other.details_, nullptr)) {}
  Error& operator=(const Error& other) noexcept { return *this = Error(other); }
  Error& operator=(Error&& other) noexcept {
    const Error previous(std::exchange(details_, std::exchange(other.details_, nullptr)));
    return *this;
  }
  ~Error() {
    if (details_ != nullptr) Release(details_);
  }

  Code code() const;
  const std::string& message() const;

  // Returns the code's name and the message, as in "corruption: 000007.sst: footer: bad magic".
  std::string ToString() const;

  // Returns a copy of this error with `context`, such as "opening 000007.sst: ", prepended to the
  // message.
  Error WithContext(std::string_view context) const;

 private:
  template <typename T>
  friend class Result;
  struct Details;

  // A Result that has succeeded holds an Error without details.
  explicit Error(Details* details) : details_(details) {}
  [[gnu::cold]] static void Retain(Details* details) noexcept;
  [[gnu::cold]] static void Release(Details* details) noexcept;
  // Ends the process, because the caller has asked a Result for the part that it does not hold.
  [[noreturn, gnu::cold]] static void AbortOnWrongAccess(const Details* details);

  Details* details_;
};

// Holds either a value of type T or an Error. Check ok() before you access either one.
template <typename T>
class [[nodiscard]] Result {
 public:
  // The constructors are implicit so that a function can write `return value;` or `return
  // Error(...);`.
  Result(T value) : value_(std::move(value)) {}      // NOLINT(*-explicit-*)
  Result(Error error) : error_(std::move(error)) {}  // NOLINT(*-explicit-*)

  Result(const Result& other) requires std::is_copy_constructible_v<T> { Assign(other); }
  Result(Result&& other) noexcept(std::is_nothrow_move_constructible_v<T>) {
    Assign(std::move(other));
  }
  Result& operator=(const Result& other) requires std::is_copy_constructible_v<T> {
    return *this = Result(other);
  }
  Result& operator=(Result&& other) noexcept(
      std::is_nothrow_move_constructible_v<T>&& std::is_nothrow_move_assignable_v<T>) {
    if (!ok()) {
      Assign(std::move(other));
    } else if (other.ok()) {
      value_ = std::move(other.value_);
    } else {
      std::destroy_at(std::addressof(value_));
      error_ = other.error_;
    }
    return *this;
  }
  ~Result() {
    if (ok()) std::destroy_at(std::addressof(value_));
  }

  bool ok() const { return error_.details_ == nullptr; }
  // Call ok() instead. A conversion to bool is forbidden because, for Result<bool>, it could mean
  // either the success of the call or the returned value.
  explicit operator bool() const = delete;

  // These accessors return the value. REQUIRES: ok().
  T& value() & {
    if (!ok()) Error::AbortOnWrongAccess(error_.details_);
    return value_;
  }
  const T& value() const& {
    if (!ok()) Error::AbortOnWrongAccess(error_.details_);
    return value_;
  }
  T&& value() && { return std::move(value()); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(value()); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  // Returns the error. REQUIRES: !ok().
  const Error& error() const {
    if (ok()) Error::AbortOnWrongAccess(nullptr);
    return error_;
  }

  // Returns this result. If it holds an error, `context` is prepended to the message.
  Result WithContext(std::string_view context) && {
    if (ok()) return std::move(*this);
    return error_.WithContext(context);
  }

 private:
  // Takes the state of `other`. The error is always copied, because a Result without an error
  // counts as holding a value. REQUIRES: no value exists in this object.
  template <typename Other>
  void Assign(Other&& other) {
    if (other.ok()) {
      std::construct_at(std::addressof(value_), std::forward<Other>(other).value_);
      error_ = Error(nullptr);
    } else {
      error_ = other.error_;
    }
  }

  Error error_{nullptr};
  union {
    T value_;  // exists if ok()
  };
};

// The result of a call that returns no value: either success or an Error. Success needs no
// allocation. Use it through the alias Status.
template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error error) : error_(std::move(error)) {}  // NOLINT(*-explicit-*): implicit, as above

  bool ok() const { return error_.details_ == nullptr; }
  explicit operator bool() const = delete;

  // Returns the error. REQUIRES: !ok().
  const Error& error() const {
    if (ok()) Error::AbortOnWrongAccess(nullptr);
    return error_;
  }

  // Returns "ok", or the error's ToString().
  std::string ToString() const { return ok() ? "ok" : error_.ToString(); }

  // Returns this status. If it holds an error, `context` is prepended to the message.
  Result WithContext(std::string_view context) && {
    if (ok()) return {};
    return error_.WithContext(context);
  }

 private:
  Error error_{nullptr};
};

using Status = Result<void>;

// Returns a Status that means success.
inline Status OkStatus() { return {}; }

}  // namespace beachdb
