#include "types/json/document.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/try.h"
#include "json/parser.h"

namespace beachdb::types {
namespace {

struct Piece {
  std::uint64_t number = 0;
  std::uint64_t size = 0;
  std::uint64_t offset = 0;  // in the text; it is not stored
};

std::string PieceKey(const Collection& document, std::uint64_t number) {
  std::string key = document.KeyOf(Part::kPieces);
  AppendBigEndian(key, number);
  return key;
}

// Returns the pieces in the order of the text. A document without a body has none.
Result<std::vector<Piece>> ListPieces(const Collection& document) {
  std::vector<Piece> pieces;
  if (!document.has_body()) return pieces;
  std::uint64_t offset = 0;
  for (std::string_view list = document.metadata.payload; !list.empty();) {
    Piece& piece = pieces.emplace_back(Piece{.offset = offset});
    if (!GetVarint64(list, piece.number) || !GetVarint64(list, piece.size) || piece.size == 0 ||
        piece.size > kPieceBytesMax)
      return document.Damaged("its list of pieces is malformed");
    offset += piece.size;
  }
  if (pieces.empty() || offset != document.metadata.count)
    return document.Damaged("the sizes of its pieces do not add up to its size");
  return pieces;
}

// Builds the new list of pieces from front to back. New pieces take the numbers of dropped ones, so
// that an edit overwrites records instead of leaving tombstones.
class PieceWriter {
 public:
  PieceWriter(Collection& document, std::span<const Piece> old) : document_(document) {
    for (const Piece& piece : old) next_number_ = std::max(next_number_, piece.number + 1);
  }

  void Keep(const Piece& piece) {
    PutVarint64(list_, piece.number);
    PutVarint64(list_, piece.size);
  }
  void Drop(const Piece& piece) { dropped_.push_back(piece.number); }

  // Cuts the text into equal pieces, which have room to grow and to shrink.
  Status Write(std::string_view text) {
    std::size_t count = text.size() <= kPieceBytesMax ? 1 : text.size() / (kPieceBytesMax / 2);
    for (; !text.empty(); --count) {
      const Piece piece{.number = TakeNumber(), .size = text.size() / count};
      RETURN_IF_ERROR(document_.Put(PieceKey(document_, piece.number), text.substr(0, piece.size)));
      Keep(piece);
      text.remove_prefix(piece.size);
    }
    return OkStatus();
  }

  // Deletes the dropped pieces whose numbers were not reused, and returns the list.
  Result<std::string> Finish() {
    for (const std::uint64_t number : dropped_)
      RETURN_IF_ERROR(document_.records().Delete(PieceKey(document_, number)));
    return std::move(list_);
  }

 private:
  std::uint64_t TakeNumber() {
    if (dropped_.empty()) return next_number_++;
    const std::uint64_t number = dropped_.back();
    dropped_.pop_back();
    return number;
  }

  Collection& document_;
  std::string list_;
  std::vector<std::uint64_t> dropped_;
  std::uint64_t next_number_ = 0;
};

// Neighbouring pieces that are rewritten together: those in [first, end).
struct PieceRun {
  std::size_t first = 0;
  std::size_t end = 0;
  std::size_t new_size = 0;
  std::size_t splices = 0;  // the number of splices within the run
};

// Returns the runs that the splices touch. A run that would be too small includes a neighbour.
std::vector<PieceRun> RunsToRewrite(std::span<const Piece> pieces,
                                    std::span<const json::Splice> splices) {
  std::vector<PieceRun> runs;
  std::size_t spliced_end = 0;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const Piece& piece = pieces[i];
    const auto has_splice = [&] {
      return !splices.empty() &&
             (splices.front().begin < piece.offset + piece.size || i + 1 == pieces.size());
    };
    const bool continues = !runs.empty() && runs.back().end == i;
    const bool is_needed =
        continues && (spliced_end > piece.offset || runs.back().new_size < kPieceBytesMin);
    if (!is_needed && !has_splice()) continue;
    if (!continues) runs.push_back({.first = i});
    PieceRun& run = runs.back();
    run.end = i + 1;
    // The size wraps around until the run includes all pieces that a splice removes.
    run.new_size += piece.size;
    for (; has_splice(); splices = splices.subspan(1)) {
      run.new_size = json::SizeAfter(run.new_size, splices.first(1));
      spliced_end = splices.front().end;
      ++run.splices;
    }
  }
  PieceRun& last = runs.back();
  if (last.new_size < kPieceBytesMin && last.first > 0) last.new_size += pieces[--last.first].size;
  return runs;
}

Status EditPieces(Collection& document, std::string_view text,
                  std::span<const json::Splice> splices) {
  ASSIGN_OR_RETURN(const std::vector<Piece> pieces, ListPieces(document));
  PieceWriter writer(document, pieces);
  json::MeterOf meter(document.records());
  std::string bytes;
  std::size_t next = 0;
  for (const PieceRun& run : RunsToRewrite(pieces, splices)) {
    for (; next < run.first; ++next) writer.Keep(pieces[next]);
    for (; next < run.end; ++next) writer.Drop(pieces[next]);
    bytes.clear();
    RETURN_IF_ERROR(json::MakeRoom(bytes, run.new_size, meter));
    std::size_t copied = pieces[run.first].offset;
    for (const json::Splice& splice : splices.first(run.splices)) {
      bytes.append(text.substr(copied, splice.begin - copied)).append(splice.text);
      copied = splice.end;
    }
    bytes.append(text.substr(copied, run.new_size - bytes.size()));
    splices = splices.subspan(run.splices);
    RETURN_IF_ERROR(writer.Write(bytes));
  }
  for (; next < pieces.size(); ++next) writer.Keep(pieces[next]);
  ASSIGN_OR_RETURN(document.metadata.payload, writer.Finish());
  return OkStatus();
}

}  // namespace

Result<std::string_view> ReadDocument(const Collection& document, std::string& buffer) {
  const Metadata& metadata = document.metadata;
  if (!document.has_body()) {
    if (metadata.count == 0 || metadata.payload.size() != metadata.count)
      return document.Damaged("its text does not have the stated size");
    return std::string_view(metadata.payload);
  }
  ASSIGN_OR_RETURN(std::vector<Piece> pieces, ListPieces(document));
  std::sort(pieces.begin(), pieces.end(),
            [](const Piece& a, const Piece& b) { return a.number < b.number; });
  buffer.clear();
  json::MeterOf meter(document.records());
  RETURN_IF_ERROR(json::MakeRoom(buffer, metadata.count, meter));
  buffer.resize(metadata.count);
  std::size_t found = 0;
  RETURN_IF_ERROR(document.records().Scan(
      PieceKey(document, pieces.front().number), PieceKey(document, pieces.back().number + 1),
      ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
        const Piece& piece = pieces[found];
        if (record.key != PieceKey(document, piece.number) || record.value.size() != piece.size)
          return false;
        record.value.copy(buffer.data() + piece.offset, piece.size);
        return ++found < pieces.size();
      }));
  if (found != pieces.size()) return document.Damaged("its pieces differ from their list");
  return std::string_view(buffer);
}

Result<std::string_view> ReadNextPiece(const Collection& document, std::string_view& unread,
                                       std::string& buffer) {
  if (!document.has_body() || unread.empty()) return std::exchange(unread, {});
  Piece piece;
  if (!GetVarint64(unread, piece.number) || !GetVarint64(unread, piece.size))
    return document.Damaged("its list of pieces is malformed");
  ASSIGN_OR_RETURN(const bool exists,
                   document.records().Get(PieceKey(document, piece.number), buffer));
  if (!exists || buffer.size() != piece.size)
    return document.Damaged("its pieces differ from their list");
  return std::string_view(buffer);
}

Status WriteDocument(Collection& document, std::string text) {
  ASSIGN_OR_RETURN(const std::vector<Piece> old, ListPieces(document));
  PieceWriter writer(document, old);
  for (const Piece& piece : old) writer.Drop(piece);
  const bool is_packed = text.size() <= document.records().inline_limits().bytes;
  if (!is_packed) {
    if (!document.has_body()) RETURN_IF_ERROR(document.AddBody());
    RETURN_IF_ERROR(writer.Write(text));
  }
  ASSIGN_OR_RETURN(std::string list, writer.Finish());
  if (is_packed && document.has_body())
    RETURN_IF_ERROR(document.records().Delete(OwnerKey(std::exchange(document.metadata.id, 0))));
  document.metadata.count = text.size();
  document.metadata.payload = std::move(is_packed ? text : list);
  return document.Save();
}

Status EditDocument(Collection& document, std::string_view text,
                    std::span<const json::Splice> splices) {
  if (splices.empty()) return document.Save();
  const std::size_t size = json::SizeAfter(text.size(), splices);
  if (!document.has_body() || size <= document.records().inline_limits().bytes) {
    RETURN_IF_ERROR(document.records().Hold(size));
    return WriteDocument(document, json::Spliced(text, splices));
  }
  RETURN_IF_ERROR(EditPieces(document, text, splices));
  document.metadata.count = size;
  return document.Save();
}

Status CheckDocument(const Collection& document) {
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view text, ReadDocument(document, buffer));
  ASSIGN_OR_RETURN(const std::vector<Piece> pieces, ListPieces(document));
  for (const Piece& piece : pieces) {
    if (pieces.size() > 1 && piece.size < kPieceBytesMin)
      return document.Damaged("one of its pieces is too small");
  }
  if (document.has_body()) {
    std::size_t records = 0;
    RETURN_IF_ERROR(document.records().ScanKeys(
        BodyKey(document.metadata.id), BodyKey(document.metadata.id + 1), ScanOrder::kForward,
        [&](const Record& /*record*/) -> Result<bool> { return ++records <= pieces.size(); }));
    if (records != pieces.size()) return document.Damaged("its body has an unlisted record");
  }
  json::MeterOf meter(document.records());
  const Result<std::string> compact = json::Parse(text, meter);
  if (!compact.ok() && compact.error().code() != Code::kInvalidArgument) return compact.error();
  if (!compact.ok() || *compact != text) return document.Damaged("its text is not compact JSON");
  return OkStatus();
}

}  // namespace beachdb::types
