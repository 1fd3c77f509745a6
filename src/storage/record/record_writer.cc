#include "record/record_writer.h"

#include <cstring>

#include "base/check.h"
#include "base/coding.h"

namespace beachdb {

char* RecordWriter::Encode(char* out, std::uint64_t offset, RecordType type, std::string_view head,
                           std::string_view body) const {
  const std::size_t length = head.size() + body.size();
  CHECK(length <= kMaxRecordPayload && offset % kRecordAlignment == 0);
  const std::size_t size = RecordSize(length);
  // A record ends with 0 to 7 bytes of zero padding. Write the padding by zeroing the last 8 bytes
  // of the record. The code below then overwrites any of these bytes that belong to the header or
  // the payload.
  std::memset(out + size - kRecordAlignment, 0, kRecordAlignment);
  StoreFields(out, length, type);
  char* p = out + kRecordHeaderSize;
  if (!head.empty()) std::memcpy(p, head.data(), head.size());
  if (!body.empty()) std::memcpy(p + head.size(), body.data(), body.size());
  const std::string_view covered(out + 4, kRecordHeaderSize - 4 + length);
  StoreFixed32(out, BoundChecksum(seed_, offset, covered));
  return out + size;
}

std::string RecordWriter::EncodeFront(std::uint64_t offset, RecordType type, std::string_view head,
                                      std::string_view body) const {
  const std::size_t length = head.size() + body.size();
  CHECK(length <= kMaxRecordPayload && offset % kRecordAlignment == 0);
  std::string front(kRecordHeaderSize, '\0');
  StoreFields(front.data(), length, type);
  front += head;
  const std::string_view covered = std::string_view(front).substr(4);
  StoreFixed32(front.data(), BoundChecksum(seed_, offset, covered, body));
  return front;
}

void RecordWriter::StoreFields(char* out, std::size_t length, RecordType type) const {
  StoreFixed32(out + 4, static_cast<std::uint32_t>(length));
  StoreFixed32(out + 8, static_cast<std::uint32_t>(type));
  StoreFixed32(out + 12, number_);
}

void RecordWriter::AppendTo(std::string& out, std::uint64_t offset, RecordType type,
                            std::string_view payload) const {
  const std::size_t begin = out.size();
  out.resize(begin + RecordSize(payload.size()));
  Encode(out.data() + begin, offset, type, {}, payload);
}

}  // namespace beachdb
