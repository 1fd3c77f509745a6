#include "beachdb/result.h"

#include <atomic>
#include <cstddef>
#include <cstdio>
#include <cstdlib>

namespace beachdb {

std::string_view CodeName(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
      return "invalid argument";
    case Code::kCorruption:
      return "corruption";
    case Code::kIoError:
      return "I/O error";
    case Code::kNoSpace:
      return "no space";
    case Code::kBusy:
      return "busy";
    case Code::kConflict:
      return "conflict";
    case Code::kNotSupported:
      return "not supported";
    case Code::kShutDown:
      return "shut down";
    case Code::kNotRetained:
      return "not retained";
  }
  return "unknown error";
}

struct Error::Details {
  const Code code;
  const std::string message;
  std::atomic<std::size_t> owners = 1;
};

Error::Error(Code code, std::string message) : details_(new Details{code, std::move(message)}) {}

void Error::Retain(Details* details) noexcept {
  details->owners.fetch_add(1, std::memory_order_relaxed);
}

void Error::Release(Details* details) noexcept {
  if (details->owners.fetch_sub(1, std::memory_order_acq_rel) == 1) delete details;
}

void Error::AbortOnWrongAccess(const Details* details) {
  if (details == nullptr) {
    std::fputs("beachdb: error() was called on a successful result; check ok() first\n", stderr);
  } else {
    std::fprintf(stderr, "beachdb: value() was called on an error; check ok() first: %s\n",
                 details->message.c_str());
  }
  std::abort();
}

Code Error::code() const { return details_->code; }

const std::string& Error::message() const { return details_->message; }

std::string Error::ToString() const {
  std::string text(CodeName(code()));
  text += ": ";
  text += message();
  return text;
}

Error Error::WithContext(std::string_view context) const {
  std::string text(context);
  text += message();
  return Error(code(), std::move(text));
}

}  // namespace beachdb
