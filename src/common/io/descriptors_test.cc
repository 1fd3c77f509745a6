#include "io/descriptors.h"

#include <gtest/gtest.h>

namespace beachdb::descriptors_test {
namespace {

int files_unused = 0;

// Simulates a process that has reached its descriptor limit and has `files_unused` files to close.
class DescriptorsTest : public testing::Test {
 protected:
  DescriptorsTest() : before_(close_unused_files.exchange(CloseOne)) {}
  ~DescriptorsTest() override { close_unused_files.store(before_); }

  static bool CloseOne() {
    errno = EBADF;  // WithDescriptor must return the errno of the failed open
    return files_unused > 0 && files_unused-- > 0;
  }

 private:
  const CloseUnusedFiles before_;
};

TEST_F(DescriptorsTest, ACallThatLacksOneIsMadeAgainWhenAnUnusedFileIsClosed) {
  files_unused = 2;
  int calls = 0;
  const int got = WithDescriptor([&] {
    errno = calls == 0 ? EMFILE : ENFILE;
    return ++calls <= 2 ? -1 : 7;
  });
  EXPECT_EQ(got, 7);
  EXPECT_EQ(calls, 3);
  EXPECT_EQ(files_unused, 0);
}

TEST_F(DescriptorsTest, WithNoneToCloseTheErrorIsThatOfTheCall) {
  files_unused = 0;
  int calls = 0;
  const auto fail = [&](int error) {
    return WithDescriptor([&] {
      ++calls;
      errno = error;
      return -1;
    });
  };
  EXPECT_EQ(fail(EMFILE), -1);
  EXPECT_EQ(errno, EMFILE);
  EXPECT_EQ(calls, 2);
  files_unused = 1;
  EXPECT_EQ(fail(ENOENT), -1);
  EXPECT_EQ(errno, ENOENT);
  EXPECT_EQ(files_unused, 1) << "another failure is none of descriptors";
}

}  // namespace
}  // namespace beachdb::descriptors_test
