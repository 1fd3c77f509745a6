// The options IDMP and IDMPAUTO, which make XADD safe to repeat.
#pragma once

#include <string>
#include <string_view>

#include "commands/option_parser.h"
#include "service/call.h"
#include "types/stream/stream.h"

namespace beachdb::service {

// Returns the stream's settings for producers, or the server's if the stream has none yet.
types::ProducerSettings ProducerSettingsOf(const Call& call, const types::Stream& stream);

// Does nothing unless one of the options is given. A command that BEACH.FOLLOW replays carries the
// decision of its source: it has the ID of its entry, or "*" if it was a duplicate.
class IdempotentAdd {
 public:
  explicit IdempotentAdd(Call& call) : call_(call) {}

  // Consumes one option, and returns false if the next argument does not start one.
  Result<bool> Take(OptionParser& options);
  // Receives the argument with the ID, and returns an error if the options do not allow it.
  Status TakeId(std::string_view text);
  // If the stream remembers the message, replies with its ID and returns true.
  Result<bool> ReplyIfDuplicate(types::Stream& stream, Arguments fields);
  // Remembers the message as the entry `id`. REQUIRES: ReplyIfDuplicate has returned false.
  Status Remember(types::Stream& stream, types::StreamId id) const;

 private:
  Call& call_;
  std::string_view producer_;
  std::string name_;  // With IDMPAUTO, it is empty until the fields are known.
  bool has_own_id_ = false;
};

}  // namespace beachdb::service
