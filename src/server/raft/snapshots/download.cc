#include "snapshots/download.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/failpoint.h"
#include "base/hash.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kPiecesInFlight = 8;
// A sync of the Raft log on the same disk may have to wait for this many bytes.
constexpr std::uint64_t kSyncStepBytes = 4u << 20;
// A fetch leaves a sixteenth of the snapshot's size free for the log, but at most this much.
constexpr std::uint64_t kSpareBytesMax = 256u << 20;
constexpr std::uint64_t kSnapshotBytesMax = std::uint64_t{1} << 60;  // keeps sums from overflowing

Error BadReply(std::string_view what) {
  return {Code::kCorruption, fmt::format("the sender of the snapshot sent {}", what)};
}

bool IsKind(std::string_view reply, TransferReply kind) {
  return !reply.empty() && reply.front() == static_cast<char>(kind);
}

Result<std::string> ReceiveReply(Channel& channel, std::uint64_t timeout_nanos) {
  ASSIGN_OR_RETURN(std::string reply, channel.Receive(timeout_nanos));
  if (!IsKind(reply, TransferReply::kError)) return reply;
  return Error(Code::kIoError, "the sender of the snapshot reports: " +
                                   EscapeBytes(std::string_view(reply).substr(1), 512));
}

bool IsCheckpointFile(std::string_view name) {
  const std::optional<ParsedName> file = ParseFileName(name);
  return file && (file->type == FileType::kTable || file->type == FileType::kManifest ||
                  file->type == FileType::kCurrent || file->type == FileType::kIdentity);
}

Status CheckListing(const SnapshotListing& listing) {
  if (listing.piece_bytes < kPieceBytesMin || listing.piece_bytes > kPieceBytesMax)
    return BadReply("an impossible piece size");
  std::string_view previous;
  std::uint64_t bytes = 0;
  for (const SnapshotListing::Item& file : listing.files) {
    if (!IsCheckpointFile(file.name) || file.name <= previous)
      return BadReply("the unexpected file name \"" + EscapeBytes(file.name) + "\"");
    if (file.size == 0 || file.size > kSnapshotBytesMax - bytes)
      return BadReply("an impossible size for " + file.name);
    previous = file.name;
    bytes += file.size;
  }
  return OkStatus();
}

}  // namespace

Status Download::Run(Channel& channel, std::uint64_t index_min) {
  RETURN_IF_ERROR(RequestListing(channel, index_min));
  RETURN_IF_ERROR(PrepareFolder());
  return CopyFiles(channel);
}

Status Download::Discard() {
  files_done_ = 0;
  return RemoveTree(fs_, path_);
}

Status Download::RequestListing(Channel& channel, std::uint64_t index_min) {
  RETURN_IF_ERROR(
      channel.Send(Encode(TransferRequest{.index_min = index_min}), kTransferTimeoutNanos));
  // The sender has to flush its database first.
  ASSIGN_OR_RETURN(const std::string reply, ReceiveReply(channel, 2 * kTransferTimeoutNanos));
  std::optional<SnapshotListing> listing;
  if (IsKind(reply, TransferReply::kListing))
    listing = Decode<SnapshotListing>(std::string_view(reply).substr(1));
  if (!listing) return BadReply("a malformed list of files");
  RETURN_IF_ERROR(CheckListing(*listing));
  const std::tuple source(channel.peer().node, channel.peer().process, listing->checkpoint);
  if (source != source_) files_done_ = 0;
  source_ = source;
  listing_ = *std::move(listing);
  return OkStatus();
}

Status Download::PrepareFolder() {
  const std::vector<SnapshotListing::Item>& files = listing_.files;
  held_bytes_.assign(files.size(), 0);
  RETURN_IF_ERROR(fs_.CreateDirectory(path_));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(path_));
  for (const std::string& name : names) {
    const auto listed = std::ranges::lower_bound(files, name, {}, &SnapshotListing::Item::name);
    const std::string path = JoinPath(path_, name);
    if (listed != files.end() && listed->name == name) {
      ASSIGN_OR_RETURN(const std::uint64_t size, fs_.FileSize(path));
      if (size <= listed->size) {
        held_bytes_[static_cast<std::size_t>(listed - files.begin())] = size;
        continue;
      }
    }
    RETURN_IF_ERROR(RemoveTree(fs_, path));
  }
  bytes_ = bytes_done_ = unsynced_bytes_ = 0;
  std::uint64_t missing = 0;
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (held_bytes_[i] < files[i].size) files_done_ = std::min(files_done_, i);
    if (i < files_done_) bytes_done_ += files[i].size;
    bytes_ += files[i].size;
    missing += files[i].size - held_bytes_[i];
  }
  on_progress_(bytes_done_, bytes_);
  const std::uint64_t needed = missing + std::min(bytes_ / 16, kSpareBytesMax);
  ASSIGN_OR_RETURN(const std::uint64_t free, fs_.FreeSpace(path_));
  if (free >= needed) return OkStatus();
  return Error(Code::kNoSpace,
               fmt::format("{}: the snapshot of {} needs another {} of disk space, but only {} is "
                           "free: free some space, or give this node a larger disk",
                           path_, FormatBytes(bytes_), FormatBytes(needed), FormatBytes(free)));
}

Status Download::CopyFiles(Channel& channel) {
  std::deque<Piece> in_flight;
  for (std::size_t number = files_done_; number < listing_.files.size(); ++number) {
    const SnapshotListing::Item& item = listing_.files[number];
    const OpenMode mode = held_bytes_[number] > 0 ? OpenMode::kReadWrite : OpenMode::kReplace;
    ASSIGN_OR_RETURN(const std::shared_ptr<File> file, fs_.Open(JoinPath(path_, item.name), mode));
    for (std::uint64_t offset = 0; offset < item.size; offset += listing_.piece_bytes) {
      ASSIGN_OR_RETURN(Piece piece, RequestPiece(channel, file, number, offset));
      in_flight.push_back(std::move(piece));
      if (in_flight.size() < kPiecesInFlight) continue;
      RETURN_IF_ERROR(ReceivePiece(channel, in_flight.front()));
      in_flight.pop_front();
    }
  }
  for (const Piece& piece : in_flight) RETURN_IF_ERROR(ReceivePiece(channel, piece));
  return OkStatus();
}

Result<Download::Piece> Download::RequestPiece(Channel& channel, std::shared_ptr<File> file,
                                               std::size_t number, std::uint64_t offset) {
  TransferRequest request{.what = TransferRequest::What::kPiece,
                          .file = static_cast<std::uint32_t>(number),
                          .offset = offset,
                          .size = static_cast<std::uint32_t>(std::min<std::uint64_t>(
                              listing_.piece_bytes, listing_.files[number].size - offset))};
  if (offset + request.size <= held_bytes_[number]) {
    std::string held(request.size, '\0');
    const Result<std::size_t> got = file->ReadAt(offset, held);
    if (!got.ok()) RETURN_IF_ERROR(RemoveUnlessOk(*file, got.error()));
    if (*got == held.size()) request.held = Hash64(held);
  }
  RETURN_IF_ERROR(channel.Send(Encode(request), kTransferTimeoutNanos));
  return Piece{std::move(file), request};
}

Status Download::ReceivePiece(Channel& channel, const Piece& piece) {
  const TransferRequest& request = piece.request;
  const SnapshotListing::Item& item = listing_.files[request.file];
  File& file = *piece.file;
  ASSIGN_OR_RETURN(const std::string reply, ReceiveReply(channel, kTransferTimeoutNanos));
  if (!request.held || !IsKind(reply, TransferReply::kSame)) {
    const std::string_view data =
        std::string_view(reply).substr(std::min(kPieceHeaderBytes, reply.size()));
    if (!IsKind(reply, TransferReply::kData) || data.size() != request.size ||
        Hash64(data) != LoadFixed64(&reply[1])) {
      return BadReply(fmt::format("a damaged piece of {} at offset {}", item.name, request.offset));
    }
    RETURN_IF_ERROR(file.WriteAt(request.offset, data));
    RETURN_IF_ERROR(RemoveUnlessOk(file, file.StartWriteback(request.offset, data.size())));
    unsynced_bytes_ += data.size();
  }
  // A file is synced even if nothing was written, because an earlier process may not have done so.
  const bool last = request.offset + request.size == item.size;
  if (last || unsynced_bytes_ >= kSyncStepBytes) {
    // FAILPOINT: snapshot_file_sync
    const Status synced = SyncStep("snapshot_file_sync", [&] { return file.Sync(); });
    RETURN_IF_ERROR(RemoveUnlessOk(file, synced));
    unsynced_bytes_ = 0;
  }
  if (last) ++files_done_;
  bytes_done_ += request.size;
  on_progress_(bytes_done_, bytes_);
  return OkStatus();
}

Status Download::RemoveUnlessOk(const File& file, const Status& outcome) {
  if (outcome.ok()) return outcome;
  RETURN_IF_ERROR(fs_.RemoveFile(file.path()).WithContext(outcome.error().message() + "; "));
  return outcome;
}

}  // namespace beachdb::cluster
