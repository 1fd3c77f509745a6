// The source, the limits and the callbacks of a Reader. Errors that the source or a callback
// returns reach the reader's caller unchanged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::rdb {

// Returns the next piece of the input, which stays valid until the next call. An empty piece means
// that the input has ended.
using ByteSource = std::function<Result<std::string_view>()>;

// Describes data that BeachDB cannot store, and that the reader is able to step over.
struct Unsupported {
  enum class Kind : std::uint8_t {
    kValue,       // A key has a type such as that of a module. Continuing omits the key.
    kDetail,      // A key has a detail such as metadata of a module. Continuing omits the detail.
    kServerData,  // The input has other data that belongs to no key. Continuing omits it.
    kSearchData,  // Like kServerData, for the private definitions of a search module.
  };
  Kind kind = Kind::kValue;
  std::string what;  // for example "a value of the module type TSDB-TYPE"
  std::optional<std::string> key = std::nullopt;
  std::uint64_t database = 0;  // the database of `key`
  std::uint64_t offset = 0;

  // Returns a sentence without a remedy, such as "the key 'a' in database 0 has metadata of a
  // module, which BeachDB does not support".
  std::string ToString() const;
};

struct ReadOptions {
  // Limits each string, each packed group of elements, each entry of a stream, all hash templates,
  // and the pending entries of one consumer group, which take 40 bytes each. The reader holds at
  // most one of each.
  std::size_t bytes_max = std::size_t{512} << 20;
  // Hash fields whose TTL has expired at this Unix time are omitted without a report.
  std::uint64_t now_ms = 0;
  // Returns OkStatus() to step over the data, or an error to stop. It is called at most once for
  // each detail of a key. If it is not set, the reader fails with kNotSupported.
  std::function<Status(const Unsupported&)> on_unsupported = nullptr;
  // Receives the auxiliary fields, such as "redis-ver", "repl-id" and "repl-stream-db".
  std::function<void(std::string_view name, std::string_view value)> on_aux_field = nullptr;
  // Receives the text of each library of functions. If it is not set, libraries are omitted.
  std::function<Status(std::string_view text)> on_library = nullptr;
  // Is called with the size of a string before it is decompressed, and can refuse it.
  std::function<Status(std::size_t bytes)> before_decompression = nullptr;
  // Is called after every few hundred decoded elements, with their number. These include elements
  // that become no row, such as the deleted entries of a stream.
  std::function<Status(std::size_t elements)> on_progress = nullptr;
};

}  // namespace beachdb::rdb
