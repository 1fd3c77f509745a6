// Error handling. BeachDB returns errors as values. A call that can fail returns Result<T>, or
// Status if it has no value to return.
//
// There are only a few error codes, one for each way in which a caller should react. The message
// gives the details, such as the file, the offset, the expected and actual values, and the remedy.
// A missing key is not an error: the lookup returns an empty optional.
//
// Thread safety: an Error is immutable, so it and its copies may be read from any thread.
#pragma once

#include <cassert>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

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

// An error code with a message. It is cheap to move and to copy, because copies share the message.
class [[nodiscard]] Error {
 public:
  Error(Code code, std::string message)
      : code_(code), message_(std::make_shared<const std::string>(std::move(message))) {}

  Code code() const { return code_; }
  const std::string& message() const { return *message_; }

  // Returns the code's name and the message, as in "corruption: 000007.sst: footer: bad magic".
  std::string ToString() const;

  // Returns a copy of this error with `context`, such as "opening 000007.sst: ", prepended to the
  // message.
  Error WithContext(std::string_view context) const;

 private:
  Code code_;
  std::shared_ptr<const std::string> message_;
};

// Holds either a value of type T or an Error. Check ok() before you access either one.
template <typename T>
class [[nodiscard]] Result {
 public:
  // The constructors are implicit so that a function can write `return value;` or `return
  // Error(...);`.
  Result(T value) : state_(std::in_place_index<0>, std::move(value)) {}      // NOLINT(*-explicit-*)
  Result(Error error) : state_(std::in_place_index<1>, std::move(error)) {}  // NOLINT(*-explicit-*)

  bool ok() const { return state_.index() == 0; }
  // Call ok() instead. A conversion to bool is forbidden because, for Result<bool>, it could mean
  // either the success of the call or the returned value.
  explicit operator bool() const = delete;

  // These accessors return the value. REQUIRES: ok().
  T& value() & { return *Checked(std::get_if<0>(&state_)); }
  const T& value() const& { return *Checked(std::get_if<0>(&state_)); }
  T&& value() && { return std::move(*Checked(std::get_if<0>(&state_))); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  // Returns the error. REQUIRES: !ok().
  const Error& error() const { return *Checked(std::get_if<1>(&state_)); }

  // Returns this result. If it holds an error, `context` is prepended to the message.
  Result WithContext(std::string_view context) && {
    if (ok()) return std::move(*this);
    return error().WithContext(context);
  }

 private:
  template <typename P>
  static P* Checked(P* held) {
    assert(held != nullptr);
    return held;
  }

  std::variant<T, Error> state_;
};

// The result of a call that returns no value: either success or an Error. Success needs no
// allocation. Use it through the alias Status.
template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error error)  // NOLINT(*-explicit-*): implicit, as above
      : error_(std::make_shared<const Error>(std::move(error))) {}

  bool ok() const { return error_ == nullptr; }
  explicit operator bool() const = delete;

  // Returns the error. REQUIRES: !ok().
  const Error& error() const {
    assert(error_ != nullptr);
    return *error_;
  }

  // Returns "ok", or the error's ToString().
  std::string ToString() const { return ok() ? "ok" : error_->ToString(); }

  // Returns this status. If it holds an error, `context` is prepended to the message.
  Result WithContext(std::string_view context) && {
    if (ok()) return std::move(*this);
    return error_->WithContext(context);
  }

 private:
  std::shared_ptr<const Error> error_;
};

using Status = Result<void>;

// Returns a Status that means success.
inline Status OkStatus() { return {}; }

}  // namespace beachdb
