// Finds HTTP/1.x requests in the bytes of one connection. Boost.Beast does the parsing, and only
// http_parser.cc includes it. Request bodies are discarded. Not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "http/http_message.h"

namespace beachdb::server {

class HttpParser {
 public:
  // The size limit of a request, including its headers and body. It is large enough for the longest
  // key with every byte percent-encoded.
  static constexpr std::size_t kRequestBytesMax = 256u << 10;

  struct Parsed {
    HttpRequest request;
    bool keep_alive = false;
  };

  HttpParser();
  ~HttpParser();

  // Returns the next request, or nullopt if it is incomplete. Removes the parsed bytes from the
  // front of `input`. After an error, the caller must close the connection.
  Result<std::optional<Parsed>> Parse(std::string& input);
  // Returns roughly the memory that the unfinished request holds.
  std::size_t memory_usage() const { return consumed_; }

 private:
  class Message;
  std::unique_ptr<Message> message_;
  std::size_t consumed_ = 0;  // bytes of the unfinished request
};

}  // namespace beachdb::server
