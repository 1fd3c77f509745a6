#include "tools/dump/raft_dump.h"

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "raft_store/entry.h"
#include "raft_store/log_file_reader.h"
#include "raft_store/log_replay.h"
#include "raft_store/member_directory.h"
#include "raft_store/node_log_recovery.h"
#include "raft_store/raft_files.h"
#include "raft_store/vote_file.h"
#include "server_base/codec.h"
#include "server_base/ids.h"

namespace beachdb::tools {
namespace {

class RaftDumper {
 public:
  RaftDumper(FileSystem& fs, std::string directory, const DumpSink& out)
      : fs_(fs), directory_(std::move(directory)), out_(out) {}

  Result<std::uint64_t> Run() {
    ASSIGN_OR_RETURN(const auto numbers, cluster::ListRaftFiles(fs_, directory_));
    ASSIGN_OR_RETURN(const bool has_vote, fs_.Exists(cluster::VoteFilePath(directory_)));
    if (numbers.empty() && !has_vote) {
      return Error(Code::kInvalidArgument,
                   directory_ + ": no Raft log; name the data directory of a cluster member");
    }
    Report(DumpVote());
    for (const std::uint64_t number : numbers)
      Report(DumpLogFile(cluster::RaftFilePath(directory_, number)));
    Report(DumpOutcome());
    out_(DumpLine("total").Number("records", records_).Number("problems", problems_));
    return problems_;
  }

 private:
  void Report(const Status& status) {
    if (status.ok() || status.error().message() == last_problem_) return;
    last_problem_ = status.error().message();
    ++problems_;
    out_(DumpLine("problem").Words("message", last_problem_));
  }

  Status DumpVote() {
    const std::string path = cluster::VoteFilePath(directory_);
    ASSIGN_OR_RETURN(const cluster::VoteCopies found, cluster::ReadVoteCopies(fs_, path));
    group_ = found.group;
    const Result<cluster::VoteCopies::Copy> newest = found.Newest(path);
    for (std::size_t i = 0; i < found.copies.size(); ++i) {
      DumpLine line("vote");
      line.Number("offset", cluster::VoteCopies::OffsetOf(i));
      if (const auto& copy = found.copies[i]) {
        line.Text("state", newest.ok() && *newest == *copy ? "current" : "other")
            .Number("sequence", copy->sequence)
            .Number("term", copy->vote.term)
            .Text("node", cluster::IdText(copy->vote.node));
      } else {
        line.Text("state", "invalid");
      }
      out_(line);
    }
    return newest.ok() ? OkStatus() : newest.error();
  }

  Status DumpLogFile(const std::string& path) {
    ASSIGN_OR_RETURN(const std::uint64_t size, fs_.FileSize(path));
    DumpReport(out_, path).TellFile(size);
    ASSIGN_OR_RETURN(auto reader, cluster::LogFileReader::Open(fs_, path));
    const cluster::RaftFileHeader& header = reader.header();
    if (!group_) group_ = header.group;
    node_log_ = 0;
    out_(DumpLine("header")
             .Text("cluster", cluster::IdText(header.group.cluster))
             .Number("group", header.group.group)
             .Number("number", header.number)
             .Number("first", header.first ? 1 : 0)
             .Number("base_index", header.base.index)
             .Number("base_term", header.base.term)
             .Number("commit", header.commit)
             .Text("salt", cluster::IdText(header.salt)));
    std::uint32_t checksum = header.checksum;
    for (std::uint64_t end = cluster::kRaftFileHeaderSize;;) {
      ASSIGN_OR_RETURN(const std::optional<std::uint64_t> offset, reader.FindRecord(end));
      if (!offset) return OkStatus();
      ASSIGN_OR_RETURN(const auto record, reader.RecordAt(*offset));
      if (!record) return Error(Code::kBusy, path + " changed while it was read; stop the node");
      if (record->type == cluster::RaftRecordType::kEndMark) {
        node_log_ = record->index;
        out_(DumpLine("mark")
                 .Number("offset", *offset)
                 .Text("type", "node_log")
                 .Text("id", node_log_ != 0 ? cluster::IdText(node_log_) : "none")
                 .Number("synced", record->commit));
        return OkStatus();
      }
      if (*offset > end)
        out_(DumpLine("invalid").Number("offset", end).Number("bytes", *offset - end));
      RETURN_IF_ERROR(DumpRecord(reader, *offset, *record, checksum));
      checksum = record->checksum;
      end = *offset + cluster::RaftRecordSize(record->length);
    }
  }

  Status DumpRecord(cluster::LogFileReader& reader, std::uint64_t offset,
                    const cluster::RaftRecord& record, std::uint32_t previous) {
    if (record.is_mark()) {
      const bool continued = record.type == cluster::RaftRecordType::kContinuedMark;
      out_(DumpLine("mark")
               .Number("offset", offset)
               .Text("type", continued ? "continued" : "synced"));
      return OkStatus();
    }
    ++records_;
    std::string payload;
    ASSIGN_OR_RETURN(const bool valid, reader.Verify(offset, record, previous, &payload));
    const bool members = record.kind() == cluster::EntryKind::kMembers;
    out_(DumpLine("entry")
             .Number("offset", offset)
             .Number("index", record.index)
             .Number("term", record.term)
             .Number("commit", record.commit)
             .Text("kind", members ? "members" : "data")
             .Number("bytes", record.length)
             .Text("checksum", valid ? "ok" : "mismatch"));
    if (valid) {
      const bool is_node_log = reader.header().group.group == cluster::kNodeLogGroup;
      Report((is_node_log ? DumpWrite(payload)
              : members   ? DumpMembers(payload)
                          : DumpData(payload))
                 .WithContext(fmt::format("{} at offset {}: ", reader.path(), offset)));
    }
    return OkStatus();
  }

  Status DumpWrite(std::string_view payload) {
    const auto write = cluster::Decode<cluster::SharedWrite>(payload);
    if (!write) return Error(Code::kCorruption, "the entry of the node log is malformed");
    if (write->shard == cluster::kFileEndsShard) {
      const auto ends = cluster::Decode<std::vector<cluster::FileEnd>>(write->bytes);
      if (!ends) return Error(Code::kCorruption, "the node log's list of files is malformed");
      for (const cluster::FileEnd& end : *ends) {
        out_(DumpLine::PartOf("file_end")
                 .Text("salt", cluster::IdText(end.file_salt))
                 .Number("offset", end.offset));
      }
      return OkStatus();
    }
    out_(DumpLine::PartOf("write")
             .Number("shard", write->shard)
             .Number("offset", write->offset)
             .Number("bytes", write->bytes.size()));
    return OkStatus();
  }

  Status DumpMembers(std::string_view payload) {
    ASSIGN_OR_RETURN(const cluster::Membership members, cluster::DecodeMembers(payload));
    for (const cluster::Member& member : members.members) {
      DumpLine line = DumpLine::PartOf("member");
      line.Text("id", cluster::IdText(member.id))
          .Text("role", member.voter ? "voter" : "learner")
          .Bytes("peer", member.addresses.peer)
          .Bytes("client", member.addresses.client)
          .Bytes("sentinel", member.addresses.sentinel);
      if (members.revision != 0)
        line.Number("generation", member.generation).Number("revision", members.revision);
      out_(line);
    }
    if (members.sharding) DumpSettings(*members.sharding);
    return OkStatus();
  }

  void DumpSettings(const cluster::ShardingSettings& settings) {
    out_(DumpLine::PartOf("sharding")
             .Text("layout", settings.layout.kinds)
             .Number("replicas", settings.replicas)
             .Number("balances", settings.balances ? 1 : 0));
    for (const cluster::NodeId node : settings.draining)
      out_(DumpLine::PartOf("draining").Text("id", cluster::IdText(node)));
    for (const cluster::NodeId node : settings.banned)
      out_(DumpLine::PartOf("banned").Text("id", cluster::IdText(node)));
  }

  void DumpTicket(const ReceiptTicket& ticket) {
    constexpr const char* kTakers[] = {"pop", "script", "scheduler", "recorder", "message"};
    out_(DumpLine::PartOf("ticket")
             .Bytes("queue", ticket.queue)
             .Number("number", ticket.number)
             .Text("taker", kTakers[static_cast<std::size_t>(ticket.taker)])
             .Number("hold_seconds", ticket.hold_seconds)
             .Number("trusts_close", ticket.trusts_close ? 1 : 0));
  }

  Status DumpData(std::string_view payload) {
    if (payload.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const cluster::Entry entry, cluster::DecodeEntry(payload));
    DumpLine data = DumpLine::PartOf("data");
    data.Number("time_ms", entry.time_ms).Number("number", entry.number);
    if (entry.date_ms != 0) data.Number("date_ms", entry.date_ms);
    out_(data);
    for (const cluster::ForwardResult& forward : entry.forwards) {
      DumpLine line = DumpLine::PartOf("forward");
      line.Text("process", cluster::IdText(forward.id.process))
          .Number("sequence", forward.id.sequence)
          .Number("commands", forward.commands);
      if (forward.replies) line.Bytes("replies", *forward.replies);
      if (forward.selected) {
        line.Number("select_command", forward.selected->command)
            .Number("database", forward.selected->database);
      }
      if (const auto& details = forward.details) {
        line.Number("queued_micros", details->queued)
            .Number("running_micros", details->slowest + details->others)
            .Number("read_keys", details->read_keys.size());
      }
      out_(line);
      for (const ReceiptTicket& ticket : forward.tickets) DumpTicket(ticket);
    }
    for (const cluster::Entry::Message& message : entry.messages)
      out_(DumpLine::PartOf(message.is_sharded ? "spublish" : "publish")
               .Bytes("channel", message.channel)
               .Bytes("text", message.text));
    for (const cluster::WatchedKey& watched : entry.watched) {
      out_(DumpLine::PartOf("watch")
               .Number("number", watched.watch)
               .Bytes("key", watched.key)
               .Number("present", watched.state == cluster::WatchedKey::State::kPresent ? 1 : 0)
               .Number("written", watched.state == cluster::WatchedKey::State::kWritten ? 1 : 0)
               .Number("first_expiry_ms", watched.first_expiry_ms));
    }
    for (const std::string_view key : entry.cleaned)
      out_(DumpLine::PartOf("cleaned").Bytes("key", key));
    if (const auto& range = entry.compare)
      out_(DumpLine::PartOf("compare").Bytes("from", range->from).Bytes("to", range->to));
    if (const auto& seal = entry.seal) {
      out_(DumpLine::PartOf("seal")
               .Text("layout", seal->layout.kinds)
               .Number("lower", seal->lower)
               .Number("upper", seal->upper)
               .Number("bytes", seal->bytes));
    }
    if (entry.empties_root) out_(DumpLine::PartOf("empties_root"));
    return entry.batch.empty() ? OkStatus() : DumpBatch(entry.batch);
  }

  Status DumpBatch(std::string_view batch) {
    RETURN_IF_ERROR(ValidateBatch(batch));
    BatchReader reader(batch);
    for (BatchOp op; reader.Next(op);) {
      DumpLine line = DumpLine::PartOf(KindName(op.kind));
      line.Bytes("key", op.key);
      if (IsExpiring(op.kind)) {
        line.Number(ExpiryName(op.kind), ExpiresAt(op.value))
            .Bytes("value", ValueBehindExpiry(op.value));
      } else if (op.kind != Kind::kDelete) {
        line.Bytes(op.kind == Kind::kDeleteRange ? "end" : "value", op.value);
      }
      out_(line);
    }
    return OkStatus();
  }

  // Prints what the node would recover, by the rules that the node itself applies.
  Status DumpOutcome() {
    if (!group_) return OkStatus();  // No header is readable, which has been reported.
    const std::string caveat =
        node_log_ == 0 ? ""
                       : fmt::format("unless the node restores the records from its node log {}: ",
                                     cluster::IdText(node_log_));
    ASSIGN_OR_RETURN(const auto log,
                     cluster::ReplayRaftLog(fs_, directory_, *group_).WithContext(caveat));
    if (log.outline.files().empty()) return OkStatus();
    out_(DumpLine("log")
             .Number("base_index", log.outline.base().index)
             .Number("base_term", log.outline.base().term)
             .Number("last_index", log.outline.last().index)
             .Number("last_term", log.outline.last().term)
             .Number("commit", log.outline.commit()));
    return OkStatus();
  }

  FileSystem& fs_;
  const std::string directory_;
  const DumpSink& out_;
  std::optional<cluster::GroupId> group_;
  std::uint64_t node_log_ = 0;  // the one that the latest file names
  std::uint64_t records_ = 0;
  std::uint64_t problems_ = 0;
  std::string last_problem_;
};

}  // namespace

Result<std::uint64_t> DumpRaftDirectory(FileSystem& fs, const std::string& path,
                                        const DumpSink& out) {
  std::string directory = path;
  while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();
  ASSIGN_OR_RETURN(const bool is_data_directory, fs.Exists(cluster::RaftDirectory(directory)));
  return RaftDumper(fs, is_data_directory ? cluster::RaftDirectory(directory) : directory, out)
      .Run();
}

}  // namespace beachdb::tools
