#include "archive/restore/base_reader.h"

#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// A record has no hash for each piece, so the problem names all pieces of a longer file.
ObjectProblem WrongFileHash(LogId log, const BaseFile& file, const FileHasher& hasher) {
  std::string name = PieceName(log, file.folder, file.name, 0);
  if (file.pieces() > 1) name.back() = '*';
  const bool is_head = hasher.hash() == file.hash;
  return {name, fmt::format("{}: checksum mismatch: want {:016x}, found {:016x}", name,
                            is_head ? file.head_hash : file.hash,
                            is_head ? hasher.head_hash() : hasher.hash())};
}

}  // namespace

Status BaseReader::RequestMore() {
  while (requested_file_ < files_.size()) {
    const BaseFile& file = files_[requested_file_];
    if (requested_piece_ == file.pieces()) {
      ++requested_file_;
      requested_piece_ = 0;
      continue;
    }
    const std::uint64_t size = file.PieceSize(requested_piece_);
    if (!window_.Accepts(size)) break;
    // One more byte reveals an object that is too long.
    const auto read = [store = &catalog_.store(), size,
                       name = PieceName(catalog_.log(), file.folder, file.name, requested_piece_)] {
      return store->Read(name, size + 1);
    };
    RETURN_IF_ERROR(window_.Add(size, read));
    ++requested_piece_;
  }
  return OkStatus();
}

Result<std::vector<ObjectProblem>> BaseReader::ReadNextFile(const Sink& sink) {
  CHECK(next_file_ < files_.size());
  const BaseFile& file = files_[next_file_++];
  std::vector<ObjectProblem> problems;
  FileHasher hasher;
  for (std::uint64_t piece = 0; piece < file.pieces(); ++piece) {
    RETURN_IF_ERROR(RequestMore());
    const std::string name = PieceName(catalog_.log(), file.folder, file.name, piece);
    RequestWindow::Reply reply = window_.Take();
    if (!reply.ok() && reply.error().code() == Code::kCorruption) {
      problems.push_back({name, reply.error().message()});
      continue;
    }
    ASSIGN_OR_RETURN(const std::optional<std::string> bytes, std::move(reply));
    const std::uint64_t size = file.PieceSize(piece);
    if (bytes && bytes->size() == size) {
      hasher.Add(*bytes);
      RETURN_IF_ERROR(sink(piece * kPieceBytes, *bytes));
      continue;
    }
    if (bytes) {
      const std::string found = bytes->size() > size ? "more" : std::to_string(bytes->size());
      problems.push_back({name, fmt::format("{}: want {} bytes, found {}", name, size, found)});
    } else {
      problems.push_back({name, name + ": it is missing"});
    }
  }
  if (problems.empty() && (hasher.hash() != file.hash || hasher.head_hash() != file.head_hash))
    problems.push_back(WrongFileHash(catalog_.log(), file, hasher));
  return problems;
}

}  // namespace beachdb::archive
