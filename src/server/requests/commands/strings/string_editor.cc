#include "commands/strings/string_editor.h"

#include <algorithm>

#include "base/try.h"
#include "commands/strings/string_reader.h"

namespace beachdb::service {
namespace {

// Returns an editor of chunks that hold the bytes of the plain string under the first key.
Result<types::ChunkEditor> ConvertToChunks(Call& call, std::uint64_t expires_at_ms) {
  ASSIGN_OR_RETURN(types::ChunkEditor chunks,
                   types::ChunkEditor::Create(call.records(), call.args[1], expires_at_ms));
  // Create has read records, which may have invalidated an earlier view of the string.
  ASSIGN_OR_RETURN(const Found plain, call.GetAny(1));
  if (plain) RETURN_IF_ERROR(chunks.Write(0, plain->bytes));
  return chunks;
}

}  // namespace

Result<StringEditor> StringEditor::Open(Call& call) {
  ASSIGN_OR_RETURN(const Found stored, call.Get(1));
  StringEditor editor(call);
  if (stored && stored->is_metadata) {
    ASSIGN_OR_RETURN(editor.chunks_,
                     types::ChunkEditor::Open(call.records(), RecordOf(call.args[1], *stored)));
  } else if (stored) {
    editor.plain_ = *stored;
  }
  editor.size_ = editor.chunks_ ? editor.chunks_->size() : editor.plain_.bytes.size();
  return editor;
}

Status StringEditor::Read(std::uint64_t offset, std::span<char> out) {
  if (chunks_) return chunks_->Read(offset, out);
  std::fill(out.begin(), out.end(), '\0');
  if (offset < plain_.bytes.size()) plain_.bytes.copy(out.data(), out.size(), offset);
  return OkStatus();
}

Status StringEditor::Extend(std::uint64_t end) {
  RETURN_IF_ERROR(call_->CheckValueSize(end));
  is_changed_ = is_changed_ || end > size_;
  size_ = std::max(size_, end);
  return OkStatus();
}

Status StringEditor::PrepareChange() {
  if (copy_ != nullptr) return OkStatus();
  if (!chunks_) {
    if (size_ <= call_->service.settings.inline_size) {
      ASSIGN_OR_RETURN(copy_, PaddedCopy(*call_, plain_, size_));
      plain_.bytes = *copy_;
      return OkStatus();
    }
    ASSIGN_OR_RETURN(chunks_, ConvertToChunks(*call_, plain_.expires_at_ms));
  }
  chunks_->Extend(size_);
  return OkStatus();
}

Status StringEditor::Write(std::uint64_t offset, std::string_view bytes) {
  RETURN_IF_ERROR(PrepareChange());
  is_changed_ = true;
  if (chunks_) return chunks_->Write(offset, bytes);
  bytes.copy(copy_->data() + offset, bytes.size());
  return OkStatus();
}

Status StringEditor::Save() {
  RETURN_IF_ERROR(PrepareChange());
  return chunks_ ? chunks_->Save() : call_->Put(call_->args[1], plain_);
}

Result<std::string*> PaddedCopy(Call& call, const Value& old, std::uint64_t size) {
  size = std::max<std::uint64_t>(size, old.bytes.size());
  ASSIGN_OR_RETURN(std::string* const copy, call.NewBuffer(size));
  copy->resize(size);
  old.bytes.copy(copy->data(), old.bytes.size());
  return copy;
}

Status PutStoredValue(Call& call, std::string_view key, const Value& value) {
  return value.is_metadata
             ? call.Put(key, value)
             : call.Write({Change::What::kPut, key, value.bytes, value.expires_at_ms});
}

}  // namespace beachdb::service
