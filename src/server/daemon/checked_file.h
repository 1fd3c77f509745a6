// A small file that a node keeps beside its database. It consists of a label, a body in the
// encoding of server_base/codec.h, and a line with the CRC-32C of both.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "server_base/codec.h"

namespace beachdb::server {

struct CheckedFile {
  std::string Encode(const auto& body) const { return Frame(cluster::Encode(body)); }
  // Returns kCorruption if the contents are damaged, or have another label.
  template <typename Body>
  Result<Body> Decode(std::string_view contents) const {
    const std::optional<std::string_view> encoded = Unframe(contents);
    std::optional<Body> body = encoded ? cluster::Decode<Body>(*encoded) : std::nullopt;
    if (body) return *std::move(body);
    return Error(Code::kCorruption, "the file is damaged, or is of a newer release");
  }

  // Returns the contents, or nullopt if the directory has no such file.
  Result<std::optional<std::string>> Read(FileSystem& fs, const std::string& directory) const;
  // Replaces the file durably, and allocates the space for doing so again on a full disk.
  Status Write(FileSystem& fs, const std::string& directory, std::string_view contents) const;

  std::string Frame(std::string_view body) const;
  std::optional<std::string_view> Unframe(std::string_view contents) const;

  std::string_view name;
  std::string_view label;  // includes the version
};

}  // namespace beachdb::server
