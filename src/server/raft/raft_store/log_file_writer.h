// Appends records to the newest file of the Raft log. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/log_layout.h"
#include "raft_store/log_replay.h"
#include "raft_store/node_log.h"

namespace beachdb::cluster {

class LogFileWriter {
 public:
  // Writes `header` to the file at `spare_path`, and then durably makes that file part of the log.
  static Result<std::unique_ptr<LogFileWriter>> Start(FileSystem& fs, const std::string& directory,
                                                      const std::string& spare_path,
                                                      RaftFileHeader header,
                                                      std::size_t piece_bytes);
  // Opens the file that a replay has ended in, and makes its records durable.
  static Result<std::unique_ptr<LogFileWriter>> Resume(FileSystem& fs, const std::string& directory,
                                                       const LogTail& tail,
                                                       std::size_t piece_bytes);

  LogFileWriter(std::unique_ptr<File> file, const LogTail& tail, std::size_t piece_bytes);

  const LogTail& tail() const { return tail_; }
  // Returns the bytes that remain for records. The space for a final mark is not included.
  std::uint64_t free_bytes() const;

  // Buffers a record, and sets its length, `unsynced` and generation. Each time that a piece is
  // full, it is written and synced, and `between_pieces` is called. REQUIRES: the record fits.
  Status Add(RaftRecord& record, std::string_view payload,
             const std::function<void()>& between_pieces);
  // Writes the buffered bytes, and syncs the file if it has changed.
  Status Sync();
  // Writes a mark after the last record, without a sync. REQUIRES: all records are synced.
  Status Mark(RaftRecordType type);
  // Ends the file durably with the mark which says that another file follows.
  Status MarkContinued();

  // Makes the end mark name the node log `id`, or none if that is 0, and state that the file is
  // durable before `synced`. Takes effect with the next sync. REQUIRES: !has_shared_bytes().
  Status WriteEndMark(std::uint64_t id, std::uint64_t synced);
  // Works like WriteEndMark(0, synced), and syncs the mark. It does nothing if is_settled().
  Status Settle(std::uint64_t synced);
  bool is_settled() const { return settled_end_ == tail_.end && !names_node_log_; }

  // The next four functions make records durable in a node log.
  bool names_node_log() const { return names_node_log_; }
  bool has_shared_bytes() const { return has_shared_bytes_; }
  // Writes the buffered bytes to the file, without a sync, and to the node log.
  Status Share(NodeLog::Writer& node_log);
  void NoteSharedAreDurable() { tail_.synced = tail_.end; }

 private:
  Status Put(std::string_view bytes, const std::function<void()>& between_pieces);

  const std::unique_ptr<File> file_;
  const std::size_t piece_bytes_;
  LogTail tail_;
  std::uint64_t written_;  // the offset of buffer_
  std::string buffer_;
  std::uint64_t marked_end_ = kRaftFileHeaderSize;   // the offset that the end mark states
  std::uint64_t settled_end_ = kRaftFileHeaderSize;  // the end of the records at the latest Settle
  bool names_node_log_ = false;
  bool has_shared_bytes_ = false;  // They are written, but not synced.
};

}  // namespace beachdb::cluster
