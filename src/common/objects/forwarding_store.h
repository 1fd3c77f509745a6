// The base of a store that wraps another one, and changes only some of its operations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "objects/object_store.h"

namespace beachdb::objects {

class ForwardingStore : public ObjectStore {
 public:
  explicit ForwardingStore(std::unique_ptr<ObjectStore> inner) : inner_(std::move(inner)) {}

  Result<Creation> Create(const std::string& name, std::string_view bytes) override {
    return inner_->Create(name, bytes);
  }
  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override {
    return inner_->ReadRange(name, offset, bytes_max);
  }
  Result<std::vector<ObjectInfo>> List(const std::string& folder, const std::string& after,
                                       std::size_t count_max) override {
    return inner_->List(folder, after, count_max);
  }
  Status Delete(const std::string& name) override { return inner_->Delete(name); }
  void Cancel() override { inner_->Cancel(); }
  std::string url() const override { return inner_->url(); }
  std::uint64_t requests() const override { return inner_->requests(); }

 protected:
  ObjectStore& inner() { return *inner_; }

 private:
  const std::unique_ptr<ObjectStore> inner_;
};

}  // namespace beachdb::objects
