#include "tools/import/expanded_file.h"

#include <zstd.h>

#include <algorithm>
#include <memory>
#include <new>

#include <fmt/format.h>
#include <isa-l/igzip_lib.h>
#include <lz4frame.h>

#include "base/try.h"

namespace beachdb::tools {
namespace {

using std::string_view_literals::operator""sv;

constexpr std::size_t kPieceBytes = 256u << 10;

Decompressor ForGzip() {
  const auto state = std::make_shared<inflate_state>();
  isal_inflate_init(state.get());
  return [state](std::string_view& in, std::span<char>& out) -> Result<bool> {
    if (state->block_state == ISAL_BLOCK_FINISH) isal_inflate_reset(state.get());
    const auto room = static_cast<std::uint32_t>(std::min<std::size_t>(out.size(), UINT32_MAX));
    state->crc_flag = ISAL_GZIP;
    state->next_in = reinterpret_cast<std::uint8_t*>(const_cast<char*>(in.data()));
    state->avail_in = static_cast<std::uint32_t>(in.size());
    state->next_out = reinterpret_cast<std::uint8_t*>(out.data());
    state->avail_out = room;
    if (const int outcome = isal_inflate(state.get()); outcome < ISAL_DECOMP_OK)
      return Error(Code::kInvalidArgument, fmt::format("gzip, code {}", outcome));
    in.remove_prefix(in.size() - state->avail_in);
    out = out.subspan(room - state->avail_out);
    return state->block_state == ISAL_BLOCK_FINISH;
  };
}

Decompressor ForZstd() {
  const std::shared_ptr<ZSTD_DCtx> state(ZSTD_createDCtx(), ZSTD_freeDCtx);
  if (state == nullptr) throw std::bad_alloc();
  return [state](std::string_view& in, std::span<char>& out) -> Result<bool> {
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const std::size_t left = ZSTD_decompressStream(state.get(), &to, &from);
    if (ZSTD_isError(left) != 0)
      return Error(Code::kInvalidArgument, fmt::format("zstd: {}", ZSTD_getErrorName(left)));
    in.remove_prefix(from.pos);
    out = out.subspan(to.pos);
    return left == 0;
  };
}

Decompressor ForLz4() {
  LZ4F_dctx* context = nullptr;
  if (LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)) != 0)
    throw std::bad_alloc();
  const std::shared_ptr<LZ4F_dctx> state(context, LZ4F_freeDecompressionContext);
  return [state](std::string_view& in, std::span<char>& out) -> Result<bool> {
    std::size_t written = out.size();
    std::size_t taken = in.size();
    const std::size_t left =
        LZ4F_decompress(state.get(), out.data(), &written, in.data(), &taken, nullptr);
    if (LZ4F_isError(left) != 0)
      return Error(Code::kInvalidArgument, fmt::format("lz4: {}", LZ4F_getErrorName(left)));
    in.remove_prefix(taken);
    out = out.subspan(written);
    return left == 0;
  };
}

// Keys can hold any bytes, so a TSV file could start with magic bytes by chance. To make that
// unlikely, the longest possible signature of each file type is checked.
struct InputType {
  std::string_view magic;   // '?' matches any byte
  Decompressor (*start)();  // null if the type is unsupported
  std::string_view refusal;
};

constexpr InputType kInputTypes[] = {
    {"\x1f\x8b\x08"sv, ForGzip, {}},
    {"\x28\xb5\x2f\xfd"sv, ForZstd, {}},
    {"\x04\x22\x4d\x18"sv, ForLz4, {}},
    {"\xfd\x37zXZ\0"sv, nullptr, "is compressed by xz: `xz -dc FILE` prints what is in it"},
    {"BZh?1AY&SY"sv, nullptr, "is compressed by bzip2: `bzip2 -dc FILE` prints what is in it"},
    {"PK\x03\x04"sv, nullptr,
     "is a workbook or another zip archive: save the sheet as CSV, or unpack it with `unzip`"},
    {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"sv, nullptr, "is a workbook: save the sheet as CSV"},
    {"7z\xbc\xaf\x27\x1c"sv, nullptr, "is a 7z archive: `7z x -so FILE` prints what is in it"},
    {"SQLite format 3\0"sv, nullptr,
     "is an SQLite database: `sqlite3 -csv -header FILE 'select a as key, b as value from t'` "
     "prints CSV"},
};

// Returns the first type whose magic bytes agree with `beginning`, which may be shorter, or null.
const InputType* InputTypeOf(std::string_view beginning) {
  for (const InputType& type : kInputTypes) {
    const std::string_view head = beginning.substr(0, type.magic.size());
    if (std::equal(head.begin(), head.end(), type.magic.begin(),
                   [](char byte, char wanted) { return byte == wanted || wanted == '?'; }))
      return &type;
  }
  return nullptr;
}

}  // namespace

bool HasMagicBytes(std::string_view beginning) { return InputTypeOf(beginning) != nullptr; }

Result<ExpandedFile> ExpandedFile::Open(const std::string& path) {
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  return ExpandedFile(std::move(file));
}

Status ExpandedFile::Rewind() {
  RETURN_IF_ERROR(file_.Rewind());
  recognised_ = is_within_stream_ = false;
  decompressor_ = nullptr;
  input_.clear();
  taken_ = 0;
  return OkStatus();
}

Result<bool> ExpandedFile::ReadMore() {
  input_.erase(0, taken_);
  taken_ = 0;
  const std::size_t had = input_.size();
  input_.resize(had + kPieceBytes);
  const auto got = file_.Read({input_.data() + had, kPieceBytes});
  input_.resize(had + (got.ok() ? *got : 0));
  RETURN_IF_ERROR(got);
  return *got > 0;
}

Status ExpandedFile::Recognise() {
  const InputType* type = nullptr;
  do {
    ASSIGN_OR_RETURN(const bool more, ReadMore());
    type = more ? InputTypeOf(input_) : nullptr;
  } while (type != nullptr && input_.size() < type->magic.size());
  recognised_ = true;
  if (type == nullptr) return OkStatus();
  if (type->start == nullptr)
    return Error(Code::kInvalidArgument, fmt::format("{} {}", name(), type->refusal));
  decompressor_ = type->start();
  return OkStatus();
}

Result<std::size_t> ExpandedFile::Read(std::span<char> out) {
  if (!recognised_) RETURN_IF_ERROR(Recognise());
  if (decompressor_) return Decompress(out);
  if (taken_ == input_.size()) return file_.Read(out);
  const std::size_t size = input_.copy(out.data(), out.size(), taken_);
  taken_ += size;
  return size;
}

Result<std::size_t> ExpandedFile::Decompress(std::span<char> out) {
  for (;;) {
    // Within a stream, the library may hold output that did not fit into the previous buffer.
    if (taken_ < input_.size() || is_within_stream_) {
      std::string_view rest = std::string_view(input_).substr(taken_);
      std::span<char> room = out;
      const auto has_ended = decompressor_(rest, room);
      if (!has_ended.ok())
        return has_ended.error().WithContext(name() + ": the compressed bytes are damaged: ");
      is_within_stream_ = !*has_ended;
      const std::size_t taken_before = std::exchange(taken_, input_.size() - rest.size());
      if (room.size() < out.size()) return out.size() - room.size();
      if (taken_ > taken_before) continue;
    }
    ASSIGN_OR_RETURN(const bool more, ReadMore());
    if (more) continue;
    if (!is_within_stream_) return std::size_t{0};
    return Error(Code::kInvalidArgument,
                 name() + " is cut short: the end of the compressed stream is missing");
  }
}

}  // namespace beachdb::tools
