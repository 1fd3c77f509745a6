#include "service/jobs/libraries.h"

#include <string>

#include <gtest/gtest.h>

#include "tests/support/job_samples.h"

namespace beachdb::service::libraries_test {
namespace {

using namespace job_samples;  // NOLINT(*-using-namespace)
using enum ElementKind;

ElementTraits InList(const std::string& element, std::string_view key = "q") {
  return Recognize(key, types::Type::kList, element);
}

TEST(LibrariesTest, AnElementIsAJobAMessageOrOpaque) {
  const struct {
    std::string element;
    ElementKind kind;
  } kCases[] = {{CeleryTask("t"), kJob},
                {SidekiqJob(), kJob},
                {ResqueJob(), kJob},
                {"\n{ \"args\" : [], \"class\"\t: \"A\" }\n", kJob},
                {Message(), kMessage},
                {"{}", kMessage},
                {R"({"class":"A"})", kMessage},
                {R"({"a":"class","b":"args"})", kMessage},
                {R"({"student":{"class":"A","args":1}})", kMessage},
                {R"({"a":"\",\"class\":1,\"args\":\"","b":"class"})", kMessage},
                {R"({"a":"\\","class":1,"args":"\\"})", kJob},
                {R"({"delivery_tag":"t"})", kMessage},
                {R"({"wrapped":)" + CeleryTask("t") + "}", kMessage},
                {"", kOpaque},
                {"0", kOpaque},
                {"{", kOpaque},
                {"{pool}:{1}", kOpaque},
                {R"({"cut":"short)", kOpaque},
                {"[" + ResqueJob() + "]", kOpaque}};
  for (const auto& [element, kind] : kCases) EXPECT_EQ(InList(element).kind, kind) << element;
  EXPECT_EQ(Recognize("q", types::Type::kSortedSet, SidekiqJob()).kind, kJob);
  EXPECT_EQ(Recognize("q", types::Type::kSortedSet, Message()).kind, kOpaque);
  for (const char* key : {"rq:queue:a", "app:rq:queue:a", "{app}rq:queue:a"})
    EXPECT_EQ(InList("7", key).kind, kJob) << key;
  for (const char* key : {"arq:queue:a", "rq:queues"}) EXPECT_EQ(InList("7", key).kind, kOpaque);
}

TEST(LibrariesTest, AJobOfAnySizeIsRecognizedWhereverTheExaminedPartsEnd) {
  const std::uint64_t identity = InList(CeleryTask("t")).identity;
  for (const std::size_t base : {kExaminedBytes, 2 * kExaminedBytes}) {
    for (std::size_t size = base - 200; size < base + 20; ++size) {
      const std::string text = std::string(size, 'x') + R"(\"}{\\)";
      ASSERT_EQ(InList(CeleryTask("t", text)).identity, identity) << size;
      ASSERT_EQ(InList(SidekiqJob('"' + text + '"')).kind, kJob) << size;
      ASSERT_EQ(InList(ResqueJob('"' + text + '"')).kind, kJob) << size;
      ASSERT_EQ(InList(Message(text)).kind, kMessage) << size;
    }
  }
}

// Sidekiq appends the error of a failed job, which can hide its class from both ends.
TEST(LibrariesTest, AFailedJobOfSidekiqIsRecognizedBetweenLargeArgumentsAndALongError) {
  const std::string large(kExaminedBytes, 'x');
  const std::string job = R"({"retry":true,"queue":"default","args":[")" + large +
                          R"("],"class":"Send","jid":"5f1d","error_message":")" + large + "\"}";
  EXPECT_EQ(InList(job).kind, kJob);
  EXPECT_EQ(Recognize("retry", types::Type::kSortedSet, job).kind, kJob);
  EXPECT_EQ(InList(R"({"retry":true,"queue":"default","args":[]})").kind, kMessage);
  EXPECT_EQ(InList(R"({"retry":true,"args":[")" + large + "\"]}").kind, kMessage);
}

TEST(LibrariesTest, TheMiddleOfALargeElementIsNotExamined) {
  const std::string padding = R"("pad":")" + std::string(kExaminedBytes, 'x') + '"';
  EXPECT_EQ(InList("{" + padding + R"(,"class":1,"args":2,)" + padding + "}").kind, kMessage);
  for (const char hostile : std::string_view("\"\\{]: ")) {
    EXPECT_EQ(InList(R"({"class")" + std::string(1u << 20, hostile) + "}").kind, kMessage)
        << hostile;
  }
}

TEST(LibrariesTest, OnlyATaskOfCeleryIsUsuallyRecorded) {
  EXPECT_EQ(InList(CeleryTask("t")).recording, Recording::kUsual);
  const ElementTraits reply = InList(
      R"({"headers": {"ticket": 1}, "properties": {"delivery_info": {}, "delivery_tag": 7}})");
  EXPECT_EQ(reply.kind, kJob);
  EXPECT_EQ(reply.recording, Recording::kUnexpected);
}

}  // namespace
}  // namespace beachdb::service::libraries_test
