#include "rdb/writer.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::rdb {
namespace {

struct WrittenFile {
  void Add(std::size_t value_size) {
    writer.StartKey("key", ValueType::kString, 7);
    writer.String(std::string(value_size, 'v'));
    EXPECT_TRUE(writer.FlushIfFull().ok());
  }

  std::string bytes;
  Writer writer{[this](std::string_view piece) {
    bytes += piece;
    return OkStatus();
  }};
};

TEST(RdbWriterTest, DroppedKeysLeaveNoTraceWhereverTheBufferFills) {
  WrittenFile expected, file;
  for (int i = 0; i < 300; ++i) {
    expected.Add(1000);
    file.Add(1000);
    file.Add(5000);
    ASSERT_TRUE(file.writer.DropKey());
  }
  expected.Add(64u << 10);
  file.Add(64u << 10);
  EXPECT_FALSE(file.writer.DropKey());
  ASSERT_TRUE(expected.writer.FinishFile().ok() && file.writer.FinishFile().ok());
  EXPECT_TRUE(file.bytes == expected.bytes);
}

}  // namespace
}  // namespace beachdb::rdb
