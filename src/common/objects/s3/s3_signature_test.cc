// Tests the signature against a known value. The mock of S3 verifies it for all kinds of requests.
#include "objects/s3/s3_signature.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace beachdb::objects {
namespace {

TEST(S3SignatureTest, TheExampleInTheReferenceOfS3GetsItsPublishedSignature) {
  for (const std::string port : {"", ":443"}) {
    const Result<HttpRequest> request =
        SignRequest({.method = "GET",
                     .url = "https://examplebucket.s3.amazonaws.com" + port + "/test.txt",
                     .headers = {"Range: bytes=0-9"}},
                    Dialect::kAmazon, "us-east-1",
                    {"ID", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""}, 1'369'353'600);
    EXPECT_THAT(
        request->headers,
        testing::Contains(
            "Authorization: AWS4-HMAC-SHA256 Credential=ID/20130524/us-east-1/s3/aws4_request, "
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
  }
}

}  // namespace
}  // namespace beachdb::objects
