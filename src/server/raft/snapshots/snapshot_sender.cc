#include "snapshots/snapshot_sender.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"
#include "snapshots/transfer.h"

namespace beachdb::cluster {
namespace {

constexpr std::uint64_t kIndexWaitNanos = 10'000'000'000;
constexpr std::uint64_t kIndexPollNanos = 5'000'000;
constexpr std::uint64_t kResumeWaitNanos = 30'000'000'000;
// A fetch cannot succeed if this many attempts in a row have failed without getting further.
constexpr int kFutileAttemptsMax = 3;
// The log is kept for this long after a transfer, while the other node installs the snapshot.
constexpr std::uint64_t kInstallWaitNanos = 5'000'000'000;

std::string ReplyOf(TransferReply kind, std::string_view body = {}) {
  return std::string(1, static_cast<char>(kind)).append(body);
}

}  // namespace

// Serves one node on one thread, over one channel after another.
class SnapshotSender::Transfer {
 public:
  Transfer(SnapshotSender& sender, NodeId node, std::unique_ptr<net::Poller> poller)
      : sender_(sender),
        fs_(sender.db_.fs()),
        clock_(sender.network_.clock()),
        node_(node),
        path_(JoinPath(sender.directory_, std::string(kSendFolderPrefix) + IdText(node))),
        poller_(std::move(poller)) {}

  Status Start(std::unique_ptr<Channel>& channel) {
    Offer(channel);
    ASSIGN_OR_RETURN(thread_, sender_.network_.Start("snapshot-send", [this] { Run(); }));
    return OkStatus();
  }

  // Takes `channel` in place of the current one. Returns false if the thread has finished.
  bool Offer(std::unique_ptr<Channel>& channel) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (finished_) return false;
    next_ = std::move(channel);
    Interrupt();
    return true;
  }

  void Stop() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    stopping_ = true;
    if (!finished_) Interrupt();
  }

  bool finished() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return finished_;
  }

  std::optional<std::uint64_t> index() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return index_;
  }

  bool can_succeed() const { return futile_attempts_ < kFutileAttemptsMax; }

 private:
  void Interrupt() REQUIRES(mu_) {
    if (channel_ != nullptr) channel_->Cancel();
    poller_->Wake();
  }

  void Run() {
    while (std::shared_ptr<Channel> channel = TakeChannel()) {
      has_got_further_ = false;
      const Status answered = Answer(*channel);
      futile_attempts_ = answered.ok() || has_got_further_ ? 0 : futile_attempts_ + 1;
      if (!answered.ok()) {
        sender_.logger_.Warning(fmt::format("sending a snapshot to node {} was interrupted: {}",
                                            IdText(node_), answered.error().message()));
      }
      channel.reset();
      ReleaseChannel();
      file_.reset();
      const std::uint64_t keep_until =
          answered.ok() ? clock_.MonotonicNanos() + kInstallWaitNanos : resume_until_;
      if (answered.ok() || clock_.MonotonicNanos() >= keep_until) RemoveCheckpoint();
      if (SleepUntil(keep_until) || stopping()) RemoveCheckpoint();
    }
  }

  void ReleaseChannel() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    channel_.reset();
  }

  bool stopping() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return stopping_;
  }

  // Returns the next channel, or nullptr if the thread must end.
  std::shared_ptr<Channel> TakeChannel() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    channel_ = std::move(next_);
    if (channel_ == nullptr) {
      finished_ = true;
      poller_.reset();
      index_.reset();
    } else if (stopping_) {
      channel_->Cancel();
    }
    return channel_;
  }

  // Returns false as soon as there is a new channel or the sender stops.
  bool SleepUntil(std::uint64_t deadline) EXCLUDES(mu_) {
    while (true) {
      {
        MutexLock lock(mu_);
        if (stopping_ || next_ != nullptr) return false;
      }
      const std::uint64_t now = clock_.MonotonicNanos();
      if (now >= deadline) return true;
      poller_->Wait(deadline - now);
    }
  }

  // Answers requests until the fetcher ends the transfer.
  Status Answer(Channel& channel) {
    using What = TransferRequest::What;
    std::string reply;
    while (true) {
      ASSIGN_OR_RETURN(const std::string message, channel.Receive(kTransferTimeoutNanos));
      const std::optional<TransferRequest> request = Decode<TransferRequest>(message);
      Status prepared = OkStatus();
      if (!request || request->version != kFirstVersion || request->what > What::kReject) {
        prepared = Error(Code::kNotSupported, "the request is malformed or has another version");
      } else if (request->what == What::kList) {
        prepared = List(request->index_min, reply);
      } else if (request->what == What::kPiece) {
        prepared = ReadPiece(*request, reply);
      } else if (request->what == What::kKeepAlive) {
        NoteProgress();
        continue;
      } else {
        if (request->what == What::kAccept && listing_) ++sender_.completed_;
        if (request->what == What::kReject) VerifyDatabase();
        return OkStatus();
      }
      if (!prepared.ok()) {
        RemoveCheckpoint();  // It may be the cause of the error.
        const Status told = channel.Send(ReplyOf(TransferReply::kError, prepared.error().message()),
                                         kTransferTimeoutNanos);
        return told.ok() ? prepared : prepared.error().WithContext(told.error().message() + "; ");
      }
      if (!SleepUntil(sender_.ScheduleSend(reply.size()))) return Cancelled();
      RETURN_IF_ERROR(channel.Send(reply, kTransferTimeoutNanos));
    }
  }

  // Finds out whether the files of a rejected snapshot were already damaged on this node.
  void VerifyDatabase() {
    struct Stopped {};  // Db::Verify ends early only with an exception from its callback.
    const auto after_table = [this](std::uint64_t /*done*/, std::uint64_t /*whole*/) {
      if (stopping()) throw Stopped();
    };
    try {
      const Result<VerifyReport> report = sender_.db_.Current()->Verify({.progress = after_table});
      if (!report.ok())
        return sender_.logger_.Warning("cannot verify the database: " + report.error().message());
      if (report->problems.empty()) return;
      MutexLock lock(sender_.state_mu_);
      sender_.damage_ = Error(Code::kCorruption, report->problems.front());
    } catch (const Stopped&) {
      return;
    }
  }

  static Error Cancelled() { return {Code::kShutDown, "the transfer was cancelled"}; }

  void NoteProgress() { resume_until_ = clock_.MonotonicNanos() + kResumeWaitNanos; }

  Status List(std::uint64_t index_min, std::string& reply) {
    if (!listing_ || index() < index_min || clock_.MonotonicNanos() >= resume_until_) {
      RemoveCheckpoint();
      RETURN_IF_ERROR(MakeCheckpoint(index_min));
      RETURN_IF_ERROR(ListCheckpoint());
    }
    const std::uint64_t rate = sender_.bytes_per_second_();
    listing_->piece_bytes = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
        rate == 0 ? kPieceBytesMax : rate / 16 / kPieceBytesMin * kPieceBytesMin, kPieceBytesMin,
        kPieceBytesMax));
    reply = ReplyOf(TransferReply::kListing, Encode(*listing_));
    return OkStatus();
  }

  Status MakeCheckpoint(std::uint64_t index_min) {
    const std::uint64_t deadline = clock_.MonotonicNanos() + kIndexWaitNanos;
    while (sender_.db_.Current()->AppliedIndex() < index_min) {
      const std::uint64_t now = clock_.MonotonicNanos();
      if (now >= deadline) {
        return Error(Code::kBusy,
                     fmt::format("the sender has not applied entry {} yet", index_min));
      }
      if (!SleepUntil(now + kIndexPollNanos)) return Cancelled();
    }
    RETURN_IF_ERROR(RemoveTree(fs_, path_));
    futile_attempts_ = 0;
    const std::shared_ptr<Db> db = sender_.db_.Current();
    {
      MutexLock lock(mu_);
      index_ = db->AppliedIndex();
    }
    return db->Checkpoint(path_);
  }

  Status ListCheckpoint() {
    SnapshotListing listing;
    listing.checkpoint = ++sender_.checkpoints_;
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(path_));
    for (const std::string& name : names) {
      ASSIGN_OR_RETURN(const std::uint64_t size, fs_.FileSize(JoinPath(path_, name)));
      listing.files.push_back({name, size});
    }
    listing_ = std::move(listing);
    return OkStatus();
  }

  // Reads the piece directly into `reply`, whose memory is reused from piece to piece.
  Status ReadPiece(const TransferRequest& request, std::string& reply) {
    if (!listing_ || request.file >= listing_->files.size() || request.size > kPieceBytesMax ||
        request.offset > listing_->files[request.file].size)
      return Error(Code::kInvalidArgument, "the requested piece is not part of the snapshot");
    if (const std::pair end(request.file, request.offset + request.size); end > furthest_) {
      furthest_ = end;
      has_got_further_ = true;
      futile_attempts_ = 0;
      NoteProgress();
    }
    const std::string path = JoinPath(path_, listing_->files[request.file].name);
    if (file_ == nullptr || file_->path() != path) {
      ASSIGN_OR_RETURN(file_, fs_.Open(path, OpenMode::kRead));
    }
    reply.resize(kPieceHeaderBytes + request.size);
    const std::span<char> piece = std::span(reply).subspan(kPieceHeaderBytes);
    ASSIGN_OR_RETURN(const std::size_t got, file_->ReadAt(request.offset, piece));
    if (got < piece.size())
      return Error(Code::kInvalidArgument, path + " ends before the requested piece does");
    const std::uint64_t checksum = Hash64({piece.data(), piece.size()});
    if (request.held == checksum) {
      reply = ReplyOf(TransferReply::kSame);
    } else {
      reply[0] = static_cast<char>(TransferReply::kData);
      StoreFixed64(&reply[1], checksum);
    }
    return OkStatus();
  }

  void RemoveCheckpoint() {
    file_.reset();
    listing_.reset();
    furthest_ = {};
    resume_until_ = 0;
    if (const Status removed = RemoveTree(fs_, path_); !removed.ok())
      sender_.logger_.Warning("removing a snapshot's checkpoint: " + removed.error().message());
  }

  SnapshotSender& sender_;
  FileSystem& fs_;
  Clock& clock_;
  const NodeId node_;
  const std::string path_;               // of the checkpoint
  std::unique_ptr<net::Poller> poller_;  // is null once the thread has finished

  // Only the transfer's thread uses these five fields.
  std::optional<SnapshotListing> listing_;  // set while the checkpoint is complete
  std::unique_ptr<File> file_;              // the file of the latest piece
  std::pair<std::uint32_t, std::uint64_t>
      furthest_;  // the file and the offset that pieces have reached
  // A checkpoint holds disk space and the log, so it is kept only while its transfer gets further.
  std::uint64_t resume_until_ = 0;
  bool has_got_further_ = false;  // in the current attempt

  std::atomic<int> futile_attempts_{0};

  mutable Mutex mu_;
  std::shared_ptr<Channel> channel_ GUARDED_BY(mu_);
  std::unique_ptr<Channel> next_ GUARDED_BY(mu_);
  std::optional<std::uint64_t> index_ GUARDED_BY(mu_);  // at most the index of the checkpoint
  bool stopping_ GUARDED_BY(mu_) = false;
  bool finished_ GUARDED_BY(mu_) = false;

  std::unique_ptr<net::Thread> thread_;  // last, so that it is joined first
};

SnapshotSender::SnapshotSender(net::Network& network, ServedDb& db, std::string directory,
                               std::function<std::uint64_t()> bytes_per_second,
                               const Logger& logger)
    : network_(network),
      db_(db),
      directory_(std::move(directory)),
      bytes_per_second_(std::move(bytes_per_second)),
      logger_(logger),
      checkpoints_(network.clock().MonotonicNanos()) {}

SnapshotSender::~SnapshotSender() {
  std::map<NodeId, std::unique_ptr<Transfer>> transfers;
  {
    MutexLock lock(mu_);
    transfers.swap(transfers_);
  }
  for (const auto& [node, transfer] : transfers) transfer->Stop();
}

void SnapshotSender::Serve(std::unique_ptr<Channel> channel) {
  const NodeId node = channel->peer().node;
  MutexLock lock(mu_);
  if (const auto found = transfers_.find(node); found != transfers_.end()) {
    if (found->second->Offer(channel)) return;
  }
  std::erase_if(transfers_, [](const auto& entry) { return entry.second->finished(); });
  auto poller = network_.NewPoller();
  auto transfer =
      poller.ok() ? std::make_unique<Transfer>(*this, node, std::move(*poller)) : nullptr;
  const Status started = transfer != nullptr ? transfer->Start(channel) : poller.error();
  if (started.ok()) {
    transfers_[node] = std::move(transfer);
  } else {
    logger_.Warning(fmt::format("cannot send a snapshot to node {}: {}", IdText(node),
                                started.error().message()));
  }
}

std::optional<std::uint64_t> SnapshotSender::OldestIndex() const {
  std::optional<std::uint64_t> oldest;
  MutexLock lock(mu_);
  for (const auto& [node, transfer] : transfers_) {
    const std::optional<std::uint64_t> index = transfer->index();
    if (index && transfer->can_succeed() && (!oldest || *index < *oldest)) oldest = index;
  }
  return oldest;
}

Status SnapshotSender::damage() const {
  MutexLock lock(state_mu_);
  return damage_;
}

std::uint64_t SnapshotSender::completed() const { return completed_.load(); }

std::uint64_t SnapshotSender::ScheduleSend(std::uint64_t bytes) {
  const std::uint64_t rate = bytes_per_second_();
  const std::uint64_t now = network_.clock().MonotonicNanos();
  MutexLock lock(state_mu_);
  const std::uint64_t start = std::max(now, next_send_nanos_);
  next_send_nanos_ = start + (rate == 0 ? 0 : bytes * 1'000'000'000 / rate);
  return start;
}

}  // namespace beachdb::cluster
