// The interface through which an index reads the keys of one logical database. The server
// implements it on top of the running command, and the tools on top of a snapshot (see
// service/search/stores.h). Errors are handled as types/records.h describes.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "types/records.h"

namespace beachdb::search {

class Store {
 public:
  virtual ~Store() = default;

  // Returns the records of the index and of the bodies of collections.
  virtual types::Records& records() = 0;
  // Returns the record of a client's key, or nullopt if the key is absent or has expired. The
  // record has the key as the engine stores it, and it is valid until the next read. The value of a
  // plain string may be missing.
  virtual Result<std::optional<types::Record>> Find(std::string_view key) = 0;
  // Visits the client's keys in [from, to) in ascending order, like Records::ScanKeys. An empty
  // `to` means that there is no upper bound. The visitor gets each key as the client knows it.
  virtual Status ScanKeys(std::string_view from, std::string_view to,
                          const types::RecordVisitor& visit) = 0;

  virtual std::uint64_t now_ms() const = 0;
  // Returns whether this expiry time has passed, where 0 means never. A result must not depend on
  // an expiry without this call, because a cluster may first have to log the time.
  virtual bool HasExpired(std::uint64_t expires_at_ms) = 0;
};

}  // namespace beachdb::search
