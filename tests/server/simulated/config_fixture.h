// Lets tests load the options of beachd from flags, variables and files in a folder of their own.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "daemon/config.h"

namespace beachdb::server_test::config_test {

using Words = std::vector<std::string_view>;

class ConfigTest : public testing::Test {
 public:
  ConfigTest() { std::filesystem::create_directories(directory_); }
  ~ConfigTest() override { std::filesystem::remove_all(directory_); }

  std::string Write(const std::string& name, const std::string& text) const {
    std::ofstream(directory_ + "/" + name) << text;
    return directory_ + "/" + name;
  }

  const std::string directory_ = std::filesystem::canonical(testing::TempDir()) /
                                 ("beachd_config_" + std::to_string(::getpid()));
};

// Sets an environment variable for the lifetime of the object.
struct Variable {
  Variable(const char* its_name, const std::string& value) : name(its_name) {
    ::setenv(name, value.c_str(), 1);
  }
  ~Variable() { ::unsetenv(name); }
  const char* name;
};

inline Result<service::Settings> Load(const Words& words) {
  ASSIGN_OR_RETURN(const server::Invocation invocation, server::ParseInvocation(words));
  return server::LoadSettings(invocation);
}

// Returns "=VALUE" for the option `name`, or the message of the error.
inline std::string Loaded(const Words& words, const char* name) {
  const Result<service::Settings> settings = Load(words);
  if (settings.ok()) return "=" + (*service::FindSetting(name))->Get(*settings);
  EXPECT_EQ(settings.error().code(), Code::kInvalidArgument);
  return settings.error().message();
}

}  // namespace beachdb::server_test::config_test
