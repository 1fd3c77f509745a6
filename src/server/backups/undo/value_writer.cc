#include "undo/value_writer.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "base/try.h"

namespace beachdb::undo {
namespace {

// Collects the rows of one part after the other.
class PartBuilder {
 public:
  PartBuilder(const types::Contents& value, std::uint64_t token) : value_(value), token_(token) {}

  void Add(types::Row row) {
    if (value_.type == types::Type::kString) {
      bytes_ += row[0];
    } else {
      types::AppendRow(bytes_, row);
    }
    ++rows_;
  }
  // The limits keep each command short. A plain string stays in one part, because a staged string
  // is stored in chunks, which are slower to read.
  bool IsFull() const {
    constexpr std::size_t kRowsMax = 256;
    constexpr std::size_t kBytesMax = 64u << 10;
    return (value_.type != types::Type::kString || value_.is_chunked_string) &&
           (rows_ >= kRowsMax || bytes_.size() >= kBytesMax);
  }
  Request TakeStageRequest(const std::string& key) { return WithPart({"BEACH.STAGE", key}); }
  Request TakeReplaceRequest(const std::string& key, const std::string& condition) {
    if (rows_ == 0) return {"BEACH.REPLACE", key, condition};
    return WithPart({"BEACH.REPLACE", key, condition, std::to_string(value_.expires_at_ms)});
  }

 private:
  Request WithPart(Request request) {
    request.push_back(std::to_string(token_));
    request.push_back(std::to_string(part_++));
    request.emplace_back(types::NameOf(value_.type));
    request.push_back(std::exchange(bytes_, {}));
    rows_ = 0;
    return request;
  }

  const types::Contents& value_;
  const std::uint64_t token_;
  std::uint64_t part_ = 0;
  std::size_t rows_ = 0;
  std::string bytes_;
};

// The server ignores the parts that it has, so a retry sends them all again. It takes the last part
// only after all others.
Status SendParts(LiveServer& server, int database, const std::vector<Request>& parts) {
  if (parts.empty()) return OkStatus();
  bool is_staged = false;
  RETURN_IF_ERROR(server.Retry([&]() -> Status {
    ASSIGN_OR_RETURN(const Answer last, server.Ask(database, parts));
    is_staged = last.integer == 1;
    return OkStatus();
  }));
  return is_staged ? OkStatus() : LostStage();
}

}  // namespace

Result<Request> ReplaceRequest(const std::string& key, const std::string& digest,
                               const types::Contents& value) {
  PartBuilder whole(value, 0);
  RETURN_IF_ERROR(value.visit([&](types::Row row) {
    whole.Add(row);
    return true;
  }));
  return whole.TakeReplaceRequest(key, digest);
}

Result<Request> StageValue(LiveServer& server, const StageTarget& target,
                           const types::Contents& value,
                           const std::function<void(std::uint64_t bytes)>& on_sent) {
  constexpr std::size_t kUnsentPartsMax = 16;
  constexpr std::size_t kUnsentBytesMax = 1u << 20;
  PartBuilder part(value, target.token);
  std::vector<Request> unsent;
  std::size_t unsent_bytes = 0;
  const auto send = [&]() -> Status {
    RETURN_IF_ERROR(SendParts(server, target.database, std::exchange(unsent, {})));
    on_sent(std::exchange(unsent_bytes, 0));
    return OkStatus();
  };
  RETURN_IF_ERROR(value.visit([&](types::Row row) -> Result<bool> {
    if (part.IsFull()) {
      unsent.push_back(part.TakeStageRequest(target.key));
      unsent_bytes += unsent.back().back().size();
    }
    if (unsent.size() == kUnsentPartsMax || unsent_bytes >= kUnsentBytesMax)
      RETURN_IF_ERROR(send());
    part.Add(row);
    return true;
  }));
  RETURN_IF_ERROR(send());
  return part.TakeReplaceRequest(target.key, "WATCHED");
}

Error LostStage() {
  return {Code::kBusy, "a flush or a pause of ten minutes has removed the first parts of a value"};
}

}  // namespace beachdb::undo
