#include "protocol/batch_steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/write_batch.h"

namespace beachdb::protocol::batch_steps_test {
namespace {

TEST(BatchStepsTest, AMarkedPutIsRefused) {
  const WriteBatch batch = BatchBuilder().PutMarked("queue", "forged head", 0).batch();
  const Status visited = VisitBatch(batch.bytes(), [](const BatchStep&) {
    ADD_FAILURE() << "the marked put was passed on";
    return OkStatus();
  });
  ASSERT_FALSE(visited.ok());
  EXPECT_EQ(visited.error().code(), Code::kInvalidArgument);
  EXPECT_THAT(visited.error().message(), testing::HasSubstr("marked put"));
}

}  // namespace
}  // namespace beachdb::protocol::batch_steps_test
