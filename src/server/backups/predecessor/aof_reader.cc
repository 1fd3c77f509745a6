#include "predecessor/aof_reader.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::predecessor {

Error AofReader::Damage(std::string_view what) {
  has_met_damage_ = true;
  return service::InvalidArgument(fmt::format("at offset {}: {}", offset_, what));
}

Result<std::size_t> AofReader::ParseItem(std::string_view in) {
  constexpr std::size_t kAnnotationBytesMax = 1024;
  request_.args.clear();
  if (in.empty()) return std::size_t{0};
  if (in[0] == '#') {
    const std::size_t end = in.substr(0, kAnnotationBytesMax).find('\n');
    if (end != std::string_view::npos) return end + 1;
    if (in.size() < kAnnotationBytesMax) return std::size_t{0};
    return Damage("an annotation does not end");
  }
  if (in[0] != '*') return Damage("expected a command, found '" + EscapeBytes(in, 16) + "'");
  Result<std::size_t> size = parser_.Parse(in, bytes_max_, request_);
  if (!size.ok() && request_.too_large) {
    return service::InvalidArgument(
        fmt::format("at offset {}: a command has more than {}; raise max-request-size", offset_,
                    FormatBytes(bytes_max_)));
  }
  if (!size.ok()) return Damage(size.error().message());
  if (*size > 0 && request_.args.empty()) return Damage("a command has no name");
  return size;
}

Result<bool> AofReader::NextItem() {
  item_begin_ += item_size_;
  offset_ += item_size_;
  for (;;) {
    ASSIGN_OR_RETURN(item_size_, ParseItem(std::string_view(buffer_).substr(item_begin_)));
    if (item_size_ > 0) return true;
    ASSIGN_OR_RETURN(const std::string_view more, source_());
    if (more.empty()) {
      // A file with such line ends would otherwise count as one torn command.
      const std::string_view rest = incomplete();
      if (rest.find("\r$") < rest.find('\n')) return Damage("a line ends without a line feed");
      return false;
    }
    buffer_.erase(0, std::exchange(item_begin_, 0)).append(more);
  }
}

Result<protocol::Arguments> AofReader::Next() {
  for (;;) {
    ASSIGN_OR_RETURN(const bool more, NextItem());
    if (!more) return protocol::Arguments();
    const protocol::Arguments words = request_.args;
    const bool begins = !words.empty() && protocol::Is(words[0], "multi");
    const bool ends = !words.empty() && protocol::Is(words[0], "exec");
    // Redis's own replay ignores a nested MULTI, and an EXEC without MULTI.
    if (begins || ends) in_transaction_ = begins;
    if (!in_transaction_) complete_ = offset_ + item_size_;
    if (!words.empty() && !begins && !ends) return words;
  }
}

}  // namespace beachdb::predecessor
