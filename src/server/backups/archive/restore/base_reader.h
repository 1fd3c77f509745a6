// Downloads the files of a base in order, and checks their sizes and hashes. The pieces of later
// files are read ahead. The class is not thread-safe, and the store must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/base_record.h"
#include "archive/catalog.h"
#include "archive/restore/request_window.h"
#include "archive/survey.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::archive {

class BaseReader {
 public:
  using Sink = std::function<Status(std::uint64_t offset, std::string_view bytes)>;

  BaseReader(const LogCatalog& catalog, net::Network& network, std::vector<BaseFile> files)
      : catalog_(catalog), files_(std::move(files)), window_(network) {}

  // Passes the pieces of the next file to `sink`, and returns the damaged and missing objects. The
  // bytes are valid only if that list is empty. An error comes from the store or the sink, and
  // ends the use of the reader. REQUIRES: a file is left.
  Result<std::vector<ObjectProblem>> ReadNextFile(const Sink& sink);

 private:
  Status RequestMore();

  const LogCatalog catalog_;
  const std::vector<BaseFile> files_;
  std::size_t next_file_ = 0;
  // The next piece to request.
  std::size_t requested_file_ = 0;
  std::uint64_t requested_piece_ = 0;
  RequestWindow window_;
};

}  // namespace beachdb::archive
