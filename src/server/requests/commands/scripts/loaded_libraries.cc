#include "commands/scripts/loaded_libraries.h"

#include <utility>

#include "base/try.h"

namespace beachdb::service {

scripts::Library LoadedLibraries::Find(std::string_view name, const scripts::Digest& digest) const {
  const auto found = libraries_.find(name);
  const bool is_loaded = found != libraries_.end() && found->second.digest.view() == digest.view();
  return is_loaded ? found->second.library : nullptr;
}

void LoadedLibraries::Add(std::string name, const scripts::Digest& digest,
                          scripts::Library library) {
  libraries_.insert_or_assign(std::move(name), Loaded{digest, std::move(library)});
}

void LoadedLibraries::Forget(const Call& call, std::optional<std::string_view> name) {
  kept_bytes_ = 0;
  Table forgotten;
  if (!name) {
    forgotten.swap(libraries_);
  } else if (const auto found = libraries_.find(*name); found != libraries_.end()) {
    forgotten.insert(libraries_.extract(found));
  }
  call.OnRollback([self = shared_from_this(), forgotten = std::move(forgotten)] {
    for (const auto& [known, loaded] : forgotten) self->libraries_.insert_or_assign(known, loaded);
  });
}

Status LoadedLibraries::KeepVariables(Call& call, const scripts::EarlierVariables& earlier) {
  if (earlier.record == nullptr) return OkStatus();
  call.OnRollback([earlier] { earlier.Restore(); });
  // The shards have different leaders, so their calls cannot see one state.
  if (call.shard().layout) {
    return Error(Code::kNotSupported,
                 "ERR the function changed a variable of its library, which the shards of a "
                 "cluster cannot share, and its writes were undone: keep the value in a key, or "
                 "declare the variable inside the function");
  }
  keeps_variables_ = true;
  RETURN_IF_ERROR(call.Reserve(earlier.bytes));
  // Unless an entry records a forward, its node sends it again after it has lost its link.
  return call.pipeline.is_forwarded() ? call.Write({.what = Change::What::kSync}) : OkStatus();
}

bool LoadedLibraries::Trim(std::size_t bytes_max) {
  if (interpreter_->Trim(kept_bytes_ + bytes_max)) return true;
  kept_bytes_ = interpreter_->bytes();
  return keeps_variables_;
}

}  // namespace beachdb::service
