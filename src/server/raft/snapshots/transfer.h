// The messages of a snapshot transfer. The fetcher sends requests, and the sender answers them in
// order. docs/internals/formats/member-directory.md specifies them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server_base/ids.h"

namespace beachdb::cluster {

// Either side gives up after waiting this long for the other.
inline constexpr std::uint64_t kTransferTimeoutNanos = 30'000'000'000;
inline constexpr std::uint32_t kPieceBytesMin = 4u << 10;
inline constexpr std::uint32_t kPieceBytesMax = 512u << 10;

struct TransferRequest {
  enum class What : std::uint8_t {
    kList,       // Asks for a checkpoint at `index_min` or later. The reply is kListing.
    kPiece,      // Asks for a part of a file. The reply is kData or kSame.
    kKeepAlive,  // Says that the fetcher is still verifying. There is no reply.
    kAccept,     // Ends a successful transfer. There is no reply.
    kReject,     // Ends a transfer whose files are unusable. There is no reply.
  };

  std::uint32_t version = kFirstVersion;
  What what = What::kList;
  std::uint64_t index_min = 0;
  std::uint32_t file = 0;  // a position in SnapshotListing::files
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  // The XXH3 hash of the fetcher's copy of the piece. CRC-32C would not do: a table's blocks
  // include their own CRC-32C, so different tables with the same layout can have the same CRC.
  std::optional<std::uint64_t> held = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.version, self.what, self.index_min, self.file, self.offset, self.size, self.held);
  }
};

// The first byte of a reply.
enum class TransferReply : std::uint8_t {
  kListing,  // An encoded SnapshotListing follows.
  kData,     // The piece's XXH3 hash follows in eight bytes, and then the piece.
  kSame,     // The fetcher's copy of the piece is correct.
  kError,    // A message follows, and the sender closes the connection.
};
inline constexpr std::size_t kPieceHeaderBytes = 9;

struct SnapshotListing {
  struct Item {
    std::string name;
    std::uint64_t size = 0;

    static void Fields(auto& self, auto& visit) { visit(self.name, self.size); }
  };

  std::uint64_t checkpoint = 0;   // distinguishes the checkpoints of the sender's process
  std::uint32_t piece_bytes = 0;  // the size of piece that suits the sender's rate limit
  std::vector<Item> files;        // sorted by name

  static void Fields(auto& self, auto& visit) {
    visit(self.checkpoint, self.piece_bytes, self.files);
  }
};

}  // namespace beachdb::cluster
