#include "tools/import/expanded_file.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"
#include "tools/import/file_kind.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kPieceBytes = 256u << 10;

}  // namespace

Result<ExpandedFile> ExpandedFile::Open(const std::string& path) {
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  return ExpandedFile(std::move(file));
}

Status ExpandedFile::Rewind() {
  RETURN_IF_ERROR(file_.Rewind());
  recognised_ = false;
  decompressor_.reset();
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
  KnownKind known{FileKind::kUnsure, {}, {}};
  while (known.kind == FileKind::kUnsure) {
    ASSIGN_OR_RETURN(const bool more, ReadMore());
    known = more ? KindOf(input_) : KnownKind{};
  }
  recognised_ = true;
  if (known.kind == FileKind::kUnreadable) {
    return Error(Code::kInvalidArgument,
                 fmt::format("{} {}: {}", name(), known.what, known.remedy));
  }
  if (known.kind != FileKind::kPlain) decompressor_.emplace(known.kind);
  return OkStatus();
}

Result<std::size_t> ExpandedFile::Read(std::span<char> out) {
  if (!recognised_) RETURN_IF_ERROR(Recognise());
  if (!decompressor_) {
    if (taken_ == input_.size()) return file_.Read(out);
    const std::size_t size = std::min(out.size(), input_.size() - taken_);
    std::copy_n(input_.data() + taken_, size, out.data());
    taken_ += size;
    return size;
  }
  for (;;) {
    std::string_view rest = std::string_view(input_).substr(taken_);
    const auto written = decompressor_->Expand(rest, out);
    if (!written.ok()) return written.error().WithContext(name() + ": ");
    taken_ = input_.size() - rest.size();
    if (*written > 0) return written;
    ASSIGN_OR_RETURN(const bool more, ReadMore());
    if (more) continue;
    if (decompressor_->complete()) return std::size_t{0};
    return Error(Code::kInvalidArgument,
                 name() + " is cut short: the end of the compressed stream is missing");
  }
}

}  // namespace beachdb::tools
