#include "js.h"

#include <new>

#include "addon.h"

namespace beachdb::addon {
namespace {

constexpr std::size_t kPooledBytesMax = 2048;

// Arguments are passed on the stack, so longer arrays are filled element by element.
constexpr std::size_t kArrayArgumentsMax = 4096;

// Returns the code that abstract-level defines for an error, or our own if it defines none.
const char* JsCode(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
      return "BEACHDB_INVALID_ARGUMENT";
    case Code::kCorruption:
      return "LEVEL_CORRUPTION";
    case Code::kIoError:
      return "LEVEL_IO_ERROR";
    case Code::kNoSpace:
      return "BEACHDB_NO_SPACE";
    case Code::kBusy:
      return "BEACHDB_BUSY";
    case Code::kConflict:
      return "BEACHDB_CONFLICT";
    case Code::kNotSupported:
      return "LEVEL_NOT_SUPPORTED";
    case Code::kShutDown:
      return "BEACHDB_SHUT_DOWN";
    case Code::kNotRetained:
      return "BEACHDB_NOT_RETAINED";
  }
  return "BEACHDB_INTERNAL";
}

}  // namespace

Failure ToFailure(const Error& error) { return {JsCode(error.code()), error.message()}; }

Failure ToFailure(const std::exception_ptr& exception) {
  try {
    std::rethrow_exception(exception);
  } catch (const Failure& failure) {
    return failure;
  } catch (const std::bad_alloc&) {
    return {"BEACHDB_OUT_OF_MEMORY", "out of memory"};
  } catch (const std::exception& other) {
    return {"BEACHDB_INTERNAL", other.what()};
  }
}

void Js::Check(napi_status status) const {
  if (status == napi_ok) return;
  const napi_extended_error_info* info = nullptr;
  const bool described =
      napi_get_last_error_info(env_, &info) == napi_ok && info->error_message != nullptr;
  throw Failure{"BEACHDB_INVALID_ARGUMENT", described ? info->error_message : "Node-API failed"};
}

napi_value Js::Undefined() const {
  napi_value result = nullptr;
  Check(napi_get_undefined(env_, &result));
  return result;
}

napi_value Js::Boolean(bool value) const {
  napi_value result = nullptr;
  Check(napi_get_boolean(env_, value, &result));
  return result;
}

napi_value Js::Number(double value) const {
  napi_value result = nullptr;
  Check(napi_create_double(env_, value, &result));
  return result;
}

napi_value Js::BigInt(std::int64_t value) const {
  napi_value result = nullptr;
  Check(napi_create_bigint_int64(env_, value, &result));
  return result;
}

napi_value Js::Bytes(std::string_view bytes, Format format) const {
  if (format == Format::kNone) return Undefined();
  const char* data = bytes.empty() ? "" : bytes.data();
  napi_value result = nullptr;
  if (format == Format::kUtf8) {
    if (napi_create_string_utf8(env_, data, bytes.size(), &result) != napi_ok) {
      throw Failure{"LEVEL_DECODE_ERROR",
                    "a value of " + std::to_string(bytes.size()) +
                        " bytes is too long for a string: read it with the encoding 'buffer'"};
    }
  } else if (format == Format::kPooled && bytes.size() <= kPooledBytesMax) {
    Check(napi_create_string_latin1(env_, data, bytes.size(), &result));
  } else {
    Check(napi_create_buffer_copy(env_, bytes.size(), data, nullptr, &result));
  }
  return result;
}

napi_value Js::Array(std::span<const napi_value> items) const {
  napi_value result = nullptr;
  if (items.size() <= kArrayArgumentsMax) {
    // One call of Array.of is much faster than one napi_set_element for each item.
    napi_value array_of = nullptr;
    Check(napi_get_reference_value(env_, Addon::Of(*this).array_of, &array_of));
    Check(napi_call_function(env_, Undefined(), array_of, items.size(), items.data(), &result));
    return result;
  }
  Check(napi_create_array_with_length(env_, items.size(), &result));
  for (std::uint32_t i = 0; i < items.size(); ++i) {
    Check(napi_set_element(env_, result, i, items[i]));
  }
  return result;
}

napi_value Js::NewError(const Failure& failure) const {
  napi_value result = nullptr;
  Check(napi_create_error(env_, Bytes(failure.code, Format::kUtf8),
                          Bytes(failure.message, Format::kUtf8), &result));
  return result;
}

bool Js::IsUndefined(napi_value value) const {
  napi_valuetype type = napi_undefined;
  Check(napi_typeof(env_, value, &type));
  return type == napi_undefined;
}

bool Js::ToBoolean(napi_value value) const {
  bool result = false;
  Check(napi_get_value_bool(env_, value, &result));
  return result;
}

std::uint32_t Js::ToUint32(napi_value value) const {
  std::uint32_t result = 0;
  Check(napi_get_value_uint32(env_, value, &result));
  return result;
}

std::uint64_t Js::ToUint64(napi_value value) const {
  std::int64_t result = 0;
  Check(napi_get_value_int64(env_, value, &result));
  return static_cast<std::uint64_t>(result);
}

Format Js::ToFormat(napi_value value) const { return static_cast<Format>(ToUint32(value)); }

void Js::AppendBytes(napi_value value, std::string& out) const {
  // Most keys fit into this buffer, which saves the call that measures the string.
  std::array<char, 256> buffer;
  std::size_t size = 0;
  if (napi_get_value_string_utf8(env_, value, buffer.data(), buffer.size(), &size) != napi_ok) {
    out.append(View(value));
    return;
  }
  // The copy is complete if the terminator and one more character of 4 bytes would have fit.
  if (size + 5 <= buffer.size()) {
    out.append(buffer.data(), size);
    return;
  }
  Check(napi_get_value_string_utf8(env_, value, nullptr, 0, &size));
  const std::size_t start = out.size();
  out.resize(start + size);
  Check(napi_get_value_string_utf8(env_, value, out.data() + start, size + 1, &size));
}

std::string Js::ToBytes(napi_value value) const {
  std::string bytes;
  AppendBytes(value, bytes);
  return bytes;
}

std::string_view Js::View(napi_value value) const {
  bool is_view = false;  // napi_is_buffer accepts every ArrayBuffer view
  Check(napi_is_buffer(env_, value, &is_view));
  if (!is_view) {
    throw Failure{"BEACHDB_INVALID_ARGUMENT",
                  "an encoded key or value must be a string, a Buffer or a Uint8Array"};
  }
  void* data = nullptr;
  std::size_t size = 0;
  Check(napi_get_buffer_info(env_, value, &data, &size));
  return size == 0 ? "" : std::string_view(static_cast<const char*>(data), size);
}

std::uint32_t Js::Length(napi_value array) const {
  std::uint32_t length = 0;
  Check(napi_get_array_length(env_, array, &length));
  return length;
}

napi_value Js::Element(napi_value array, std::uint32_t index) const {
  napi_value result = nullptr;
  Check(napi_get_element(env_, array, index, &result));
  return result;
}

std::optional<napi_value> Js::Property(napi_value object, const char* name) const {
  napi_value result = nullptr;
  Check(napi_get_named_property(env_, object, name, &result));
  if (IsUndefined(result)) return std::nullopt;
  return result;
}

napi_value Js::TakeException(const Failure& failure) const {
  bool pending = false;
  Check(napi_is_exception_pending(env_, &pending));
  if (!pending) return NewError(failure);
  napi_value exception = nullptr;
  Check(napi_get_and_clear_last_exception(env_, &exception));
  return exception;
}

}  // namespace beachdb::addon
