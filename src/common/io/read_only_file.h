// A base class for read-only files. All modifying methods return kInvalidArgument.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "io/file_system.h"

namespace beachdb {

class ReadOnlyFile : public File {
 public:
  using File::File;

  Status WriteAt(std::uint64_t /*offset*/, std::string_view /*data*/) final { return Refuse(); }
  Status Sync() final { return Refuse(); }
  Status Allocate(std::uint64_t /*size*/) final { return Refuse(); }
  Status Truncate(std::uint64_t /*size*/) final { return Refuse(); }
  Result<std::span<char>> Map(std::uint64_t /*size*/) final { return Refuse().error(); }

 private:
  Status Refuse() const {
    return Error(Code::kInvalidArgument, path() + ": the file was opened read-only");
  }
};

}  // namespace beachdb
