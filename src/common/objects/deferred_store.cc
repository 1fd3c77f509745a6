#include "objects/deferred_store.h"

#include <utility>

#include "base/mutex.h"
#include "base/try.h"

namespace beachdb::objects {
namespace {

class DeferredStore final : public ObjectStore {
 public:
  using Opener = std::function<Result<std::unique_ptr<ObjectStore>>()>;

  DeferredStore(std::string url, Opener open) : url_(std::move(url)), open_(std::move(open)) {}

  Result<Creation> Create(const std::string& name, std::string_view bytes) override {
    ASSIGN_OR_RETURN(ObjectStore* const store, Opened());
    return store->Create(name, bytes);
  }
  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override {
    ASSIGN_OR_RETURN(ObjectStore* const store, Opened());
    return store->ReadRange(name, offset, bytes_max);
  }
  Result<std::vector<ObjectInfo>> List(const std::string& folder, const std::string& after,
                                       std::size_t count_max) override {
    ASSIGN_OR_RETURN(ObjectStore* const store, Opened());
    return store->List(folder, after, count_max);
  }
  Status Delete(const std::string& name) override {
    ASSIGN_OR_RETURN(ObjectStore* const store, Opened());
    return store->Delete(name);
  }

  void Cancel() override {
    MutexLock lock(mu_);
    cancelled_ = true;
    if (store_ != nullptr) store_->Cancel();
  }
  std::string url() const override { return url_; }
  std::uint64_t requests() const override {
    MutexLock lock(mu_);
    return store_ == nullptr ? 0 : store_->requests();
  }

 private:
  Result<ObjectStore*> Opened() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (cancelled_) return Error(Code::kShutDown, "the request was cancelled");
    if (store_ == nullptr) {
      ASSIGN_OR_RETURN(store_, open_());
    }
    return store_.get();
  }

  const std::string url_;
  const Opener open_;
  mutable Mutex mu_;
  std::unique_ptr<ObjectStore> store_ GUARDED_BY(mu_);  // is never replaced
  bool cancelled_ GUARDED_BY(mu_) = false;
};

}  // namespace

std::unique_ptr<ObjectStore> MakeDeferredStore(
    std::string url, std::function<Result<std::unique_ptr<ObjectStore>>()> open) {
  return std::make_unique<DeferredStore>(std::move(url), std::move(open));
}

}  // namespace beachdb::objects
