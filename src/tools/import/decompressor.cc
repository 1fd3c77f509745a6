#include "tools/import/decompressor.h"

#include <zstd.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <new>

#include <fmt/format.h>
#include <isa-l/igzip_lib.h>
#include <lz4frame.h>

#include "base/check.h"
#include "base/try.h"

namespace beachdb::tools {
namespace {

Error Damaged(std::string_view why) {
  return {Code::kInvalidArgument, fmt::format("the compressed bytes are damaged: {}", why)};
}

}  // namespace

// Holds the state of the gzip, zstd or lz4 library. Only the member for the input's compression
// format is set, and the other members are null.
struct Decompressor::Contexts {
  std::unique_ptr<inflate_state> gzip;
  ZSTD_DCtx* zstd = nullptr;
  LZ4F_dctx* lz4 = nullptr;

  Contexts() = default;
  Contexts(const Contexts&) = delete;
  Contexts& operator=(const Contexts&) = delete;
  ~Contexts() {
    ZSTD_freeDCtx(zstd);
    LZ4F_freeDecompressionContext(lz4);
  }
};

Decompressor::Decompressor(FileKind kind) : kind_(kind), contexts_(std::make_unique<Contexts>()) {
  bool made = true;
  switch (kind) {
    case FileKind::kGzip:
      contexts_->gzip = std::make_unique<inflate_state>();
      isal_inflate_init(contexts_->gzip.get());
      contexts_->gzip->crc_flag = ISAL_GZIP;
      break;
    case FileKind::kZstd:
      contexts_->zstd = ZSTD_createDCtx();
      made = contexts_->zstd != nullptr;
      break;
    case FileKind::kLz4:
      made = LZ4F_isError(LZ4F_createDecompressionContext(&contexts_->lz4, LZ4F_VERSION)) == 0;
      break;
    default:
      CHECK(false);
  }
  if (!made) throw std::bad_alloc();
}

Decompressor::~Decompressor() = default;
Decompressor::Decompressor(Decompressor&&) noexcept = default;

Result<std::size_t> Decompressor::Expand(std::string_view& in, std::span<char> out) {
  // Call the decompression library even if there is no new input. The library may still hold output
  // that did not fit into the buffer of the previous call.
  while (!in.empty() || !complete_) {
    const std::size_t before = in.size();
    const auto written = kind_ == FileKind::kGzip   ? ExpandGzip(in, out)
                         : kind_ == FileKind::kZstd ? ExpandZstd(in, out)
                                                    : ExpandLz4(in, out);
    if (!written.ok() || *written > 0 || in.size() == before) return written;
  }
  return std::size_t{0};
}

Result<std::size_t> Decompressor::ExpandGzip(std::string_view& in, std::span<char> out) {
  inflate_state& state = *contexts_->gzip;
  if (complete_ && state.block_state == ISAL_BLOCK_FINISH) {
    // One gzip stream has ended and another follows, so reset the decoder.
    isal_inflate_reset(&state);
    state.crc_flag = ISAL_GZIP;
  }
  constexpr std::size_t kMax = std::numeric_limits<std::uint32_t>::max();
  state.next_in = reinterpret_cast<std::uint8_t*>(const_cast<char*>(in.data()));
  state.avail_in = static_cast<std::uint32_t>(std::min(in.size(), kMax));
  state.next_out = reinterpret_cast<std::uint8_t*>(out.data());
  state.avail_out = static_cast<std::uint32_t>(std::min(out.size(), kMax));
  const std::uint32_t room = state.avail_out;
  const int outcome = isal_inflate(&state);
  if (outcome < ISAL_DECOMP_OK) return Damaged(fmt::format("gzip, code {}", outcome));
  in.remove_prefix(in.size() - state.avail_in);
  complete_ = state.block_state == ISAL_BLOCK_FINISH;
  return std::size_t{room - state.avail_out};
}

Result<std::size_t> Decompressor::ExpandZstd(std::string_view& in, std::span<char> out) {
  ZSTD_inBuffer from{in.data(), in.size(), 0};
  ZSTD_outBuffer to{out.data(), out.size(), 0};
  const std::size_t left = ZSTD_decompressStream(contexts_->zstd, &to, &from);
  if (ZSTD_isError(left) != 0) {
    return Damaged(fmt::format("zstd: {}", ZSTD_getErrorName(left)));
  }
  in.remove_prefix(from.pos);
  complete_ = left == 0;
  return to.pos;
}

Result<std::size_t> Decompressor::ExpandLz4(std::string_view& in, std::span<char> out) {
  std::size_t written = out.size();
  std::size_t taken = in.size();
  const std::size_t left =
      LZ4F_decompress(contexts_->lz4, out.data(), &written, in.data(), &taken, nullptr);
  if (LZ4F_isError(left) != 0) return Damaged(fmt::format("lz4: {}", LZ4F_getErrorName(left)));
  in.remove_prefix(taken);
  complete_ = left == 0;
  return written;
}

}  // namespace beachdb::tools
