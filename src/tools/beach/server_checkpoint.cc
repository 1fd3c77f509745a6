#include "tools/beach/server_checkpoint.h"

#include <algorithm>
#include <deque>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/names.h"
#include "base/try.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kServerPieceBytesMax = 1u << 20;
// A server sends a reply of this size even if its client-memory is used up.
constexpr std::size_t kServerPieceBytesMin = 8u << 10;
constexpr std::size_t kServerPiecesInFlight = 64;

// Returns the value of a field of a map, or an empty answer.
const Answer& FieldOfAnswer(const Answer& map, std::string_view name) {
  static const Answer kMissing = {};
  for (std::size_t i = 0; i + 1 < map.items.size(); i += 2) {
    if (map.items[i].bytes == name) return map.items[i + 1];
  }
  return kMissing;
}

Error InterruptedDownload(const std::string& name, const std::string& why) {
  return {Code::kIoError, fmt::format("cannot download {} from the server: {}", name, why)};
}

}  // namespace

ServerCheckpoint::~ServerCheckpoint() {
  // If this fails, the connection has ended, and the server removes the checkpoint by itself.
  if (is_open_) Release({"BEACH.RELEASE"});
}

Status ServerCheckpoint::Open() {
  const Answer opened = client_.Call({"BEACH.DOWNLOAD"});
  if (!opened.status.ok() &&
      opened.status.error().message().find("unknown command") != std::string::npos) {
    return Error(Code::kNotSupported,
                 "the server is too old to send a backup: upgrade it, or name a directory on its "
                 "machine and omit --download");
  }
  RETURN_IF_ERROR(opened.status);
  is_open_ = true;

  const Error malformed(Code::kIoError, "the server's reply to BEACH.DOWNLOAD is malformed");
  const std::int64_t time_ms = FieldOfAnswer(opened, "time-ms").integer.value_or(-1);
  const std::vector<Answer>& listed = FieldOfAnswer(opened, "files").items;
  if (time_ms < 0 || listed.empty() || listed.size() % 2 != 0) return malformed;
  time_ms_ = static_cast<std::uint64_t>(time_ms);
  for (std::size_t i = 0; i < listed.size(); i += 2) {
    std::string name = listed[i].bytes.value_or("");
    const std::int64_t size = listed[i + 1].integer.value_or(-1);
    if (!archive::IsBaseFileName(name) || size < 0) return malformed;
    files_.push_back({std::move(name), static_cast<std::uint64_t>(size)});
  }
  return OkStatus();
}

std::vector<Answer> ServerCheckpoint::RequestPieces(const std::string& name, std::uint64_t offset,
                                                    std::size_t bytes, std::size_t piece_bytes) {
  std::deque<std::string> numbers;  // The requests point into these strings.
  const auto text_of = [&numbers](std::uint64_t number) -> std::string_view {
    return numbers.emplace_back(std::to_string(number));
  };
  std::vector<Client::Words> requests;
  for (std::size_t at = 0; at < bytes && requests.size() < kServerPiecesInFlight;
       at += piece_bytes) {
    requests.push_back(
        {"BEACH.PIECE", name, text_of(offset + at), text_of(std::min(piece_bytes, bytes - at))});
  }
  return client_.Pipeline(requests);
}

// The pieces become smaller if the server shortens one because of max-request-size, or refuses one
// because of client-memory. The replies after that piece are then discarded.
Status ServerCheckpoint::Read(const std::string& name, std::uint64_t offset, std::span<char> out) {
  std::size_t piece_bytes = kServerPieceBytesMax;
  while (!out.empty()) {
    for (const Answer& piece : RequestPieces(name, offset, out.size(), piece_bytes)) {
      if (!piece.status.ok()) {
        if (piece.status.error().code() != Code::kBusy || piece_bytes <= kServerPieceBytesMin)
          return InterruptedDownload(name, piece.status.error().message());
        piece_bytes /= 2;
        break;
      }
      const std::size_t wanted = std::min(piece_bytes, out.size());
      if (!piece.bytes || piece.bytes->empty() || piece.bytes->size() > wanted)
        return InterruptedDownload(name, "the file does not have its listed size");
      const std::size_t got = piece.bytes->copy(out.data(), wanted);
      out = out.subspan(got);
      offset += got;
      if (got < wanted) {
        piece_bytes = got;
        break;
      }
    }
  }
  return OkStatus();
}

Answer ServerCheckpoint::Release(const Client::Words& words) {
  is_open_ = false;
  return client_.Pipeline({&words, 1}).front();
}

Status ServerCheckpoint::ReportSaved() {
  const Answer released = Release({"BEACH.RELEASE", "SAVED"});
  RETURN_IF_ERROR(released.status);
  if (released.integer == 1) return OkStatus();
  return Error(Code::kIoError, "the server has already ended the download");
}

}  // namespace beachdb::tools
