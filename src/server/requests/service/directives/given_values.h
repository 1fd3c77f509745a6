// Remembers the values of directives that set no option. CONFIG GET reads them while a reload or
// CONFIG SET changes them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"

namespace beachdb::service {

// Thread safety: thread-safe.
class GivenValues {
 public:
  // The keys point to the names in a table of directives.
  using Map = std::map<std::string_view, std::string>;

  GivenValues() = default;
  GivenValues(const GivenValues& other) : values_(other.All()) {}
  GivenValues& operator=(const GivenValues& other) {
    if (this == &other) return *this;
    Map values = other.All();
    const MutexLock lock(mu_);
    values_ = std::move(values);
    return *this;
  }

  Map All() const EXCLUDES(mu_) {
    const MutexLock lock(mu_);
    return values_;
  }
  std::optional<std::string> Get(std::string_view name) const EXCLUDES(mu_) {
    const MutexLock lock(mu_);
    const auto found = values_.find(name);
    return found == values_.end() ? std::nullopt : std::optional(found->second);
  }
  // Sets or removes a value.
  void Set(std::string_view name, std::optional<std::string> value) EXCLUDES(mu_) {
    const MutexLock lock(mu_);
    values_.erase(name);
    if (value) values_.emplace(name, std::move(*value));
  }

 private:
  mutable Mutex mu_;
  Map values_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
