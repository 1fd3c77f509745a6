// The interface to a store of immutable objects, such as a bucket or a directory. Names are
// relative to the store's prefix, and use "/" as the separator. object_names.h has their rules.
//
// Thread safety: thread-safe. Every call blocks, and retries a temporary failure a few times.
//
// Errors: kIoError means that the store has failed or cannot be reached, and that a change may or
// may not have happened. kInvalidArgument means that the address, bucket or credentials are wrong.
// kNoSpace means that the store is full, and kShutDown follows Cancel. No message holds a secret.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::objects {

struct ObjectInfo {
  std::string name;
  std::uint64_t size = 0;

  friend bool operator==(const ObjectInfo&, const ObjectInfo&) = default;
};

enum class Creation : std::uint8_t {
  kCreated,
  // The name was taken. The object may be the caller's own, if a retry has followed a lost reply.
  kExists,
};

class ObjectStore {
 public:
  static constexpr std::size_t kWholeObject = SIZE_MAX;

  virtual ~ObjectStore() = default;

  // Durably stores a new object. Other callers see either all of it or nothing.
  virtual Result<Creation> Create(const std::string& name, std::string_view bytes) = 0;
  // Returns `bytes_max` bytes of an object from `offset` on, or nullopt if it does not exist. The
  // result is shorter or empty only if the object ends earlier.
  virtual Result<std::optional<std::string>> ReadRange(const std::string& name,
                                                       std::uint64_t offset,
                                                       std::size_t bytes_max) = 0;
  Result<std::optional<std::string>> Read(const std::string& name, std::size_t bytes_max) {
    return ReadRange(name, 0, bytes_max);
  }
  // Returns, in ascending order, the first `count_max` objects at any depth below `folder` whose
  // names are greater than `after`. `folder` is empty or ends in "/". The names are complete.
  virtual Result<std::vector<ObjectInfo>> List(const std::string& folder, const std::string& after,
                                               std::size_t count_max) = 0;
  // Deletes an object. It succeeds if the object does not exist.
  virtual Status Delete(const std::string& name) = 0;

  // Makes the running and all later calls return kShutDown soon.
  virtual void Cancel() = 0;
  // Returns the address of the store, for messages.
  virtual std::string url() const = 0;
  // Returns the number of requests so far, including retries.
  virtual std::uint64_t requests() const = 0;
};

}  // namespace beachdb::objects
