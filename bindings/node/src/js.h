// Converts between JavaScript values and C++ values. Only the JavaScript thread may use these
// classes.
//
// A function that fails throws Failure. The entry points of the addon catch it, and turn it into a
// JavaScript exception or a rejected promise.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <node_api.h>

#include "beachdb/result.h"

namespace beachdb::addon {

// An error for JavaScript. `code` becomes the property of that name.
struct Failure {
  const char* code;
  std::string message;
};

Failure ToFailure(const Error& error);

// Returns the Failure for an exception that the addon or the standard library has thrown.
Failure ToFailure(const std::exception_ptr& exception);

// These functions throw Failure if their argument is an error. Any thread may call them.
inline void Require(const Status& status) {
  if (!status.ok()) throw ToFailure(status.error());
}
template <typename T>
T Require(Result<T> result) {
  if (!result.ok()) throw ToFailure(result.error());
  return std::move(result).value();
}

// Selects the JavaScript value that represents some bytes. lib/native.js has the same numbers.
enum class Format : std::uint8_t {
  kNone,  // undefined
  kUtf8,  // a string
  // A Latin-1 string for a short value, and otherwise a Buffer. JavaScript copies such a string
  // into Node's buffer pool, which is several times faster than allocating a Buffer here.
  kPooled,
  kBuffer,
};

class Js {
 public:
  explicit Js(napi_env env) : env_(env) {}

  napi_env env() const { return env_; }

  // Throws Failure unless `status` is napi_ok.
  void Check(napi_status status) const;

  napi_value Undefined() const;
  napi_value Boolean(bool value) const;
  napi_value Number(double value) const;
  napi_value BigInt(std::int64_t value) const;
  napi_value Bytes(std::string_view bytes, Format format) const;
  napi_value Array(std::span<const napi_value> items) const;
  napi_value NewError(const Failure& failure) const;

  bool IsUndefined(napi_value value) const;
  bool ToBoolean(napi_value value) const;
  std::uint32_t ToUint32(napi_value value) const;
  std::uint64_t ToUint64(napi_value value) const;
  Format ToFormat(napi_value value) const;

  // Appends the bytes of an ArrayBuffer view, or the UTF-8 encoding of a string, to `out`.
  void AppendBytes(napi_value value, std::string& out) const;
  std::string ToBytes(napi_value value) const;

  // Returns the bytes of an ArrayBuffer view. They are valid until JavaScript runs again.
  std::string_view View(napi_value value) const;

  std::uint32_t Length(napi_value array) const;
  napi_value Element(napi_value array, std::uint32_t index) const;

  // Returns a property of `object`, or an empty optional if it is undefined.
  std::optional<napi_value> Property(napi_value object, const char* name) const;

  // Returns the pending JavaScript exception and clears it. If there is none, it returns a new
  // error for `failure`.
  napi_value TakeException(const Failure& failure) const;

 private:
  napi_env env_;
};

// The arguments of a call from JavaScript. Those that the caller omitted are undefined.
using Arguments = std::array<napi_value, 8>;

}  // namespace beachdb::addon
