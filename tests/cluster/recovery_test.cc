// The disks of two of three voters are deleted. The commands of docs/operations.md bring the
// cluster back with everything that survived, and name what was lost.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <stdlib.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <set>
#include <sstream>
#include <string>

#include "common/admin/client.h"
#include "common/admin/ranges.h"
#include "tests/cluster/real_cluster.h"
#include "tests/lib/paths.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::cluster {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr int kRecoverySubnet = 33;
constexpr int kKeys = 150;

constexpr char kSection[] = "## When more disks are lost than W - 1";

// The lines of the code blocks in the section of a page.
std::vector<std::string> CommandsOf(const std::string& page, const std::string& section) {
  std::ifstream in(page);
  std::vector<std::string> commands;
  bool inside = false, code = false;
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("## ")) {
      inside = line == section;
    } else if (line.starts_with("```")) {
      code = !code;
    } else if (inside && code) {
      commands.push_back(line);
    }
  }
  return commands;
}

class Recovery : public testing::Test {
 protected:
  Recovery() : cluster_(kRecoverySubnet, 3) {}

  admin::Client Admin(size_t node) { return admin::Client(cluster_.node(node).admin(), seconds(20)); }
  std::string IdOf(size_t node) { return Admin(node).GetIdentity().value().node_id; }

  std::string Substituted(std::string text) const {
    for (const auto& [name, value] : variables_) {
      for (size_t at = text.find(name); at != std::string::npos; at = text.find(name))
        text.replace(at, name.size(), value);
    }
    return text;
  }
  // Repeats the command until it succeeds. Returns its last output.
  std::string Run(const std::string& line, seconds limit = seconds(90)) {
    std::vector<std::string> arguments;
    std::istringstream words(Substituted(line));
    for (std::string word; words >> word;) arguments.push_back(word);
    if (arguments.at(0) == "export") {
      const size_t equals = arguments.at(1).find('=');
      ::setenv(arguments[1].substr(0, equals).c_str(), arguments[1].substr(equals + 1).c_str(), 1);
      return "";
    }
    arguments.erase(arguments.begin());
    std::string output;
    EXPECT_TRUE(Eventually(limit,
                           [&] {
                             std::istringstream in;
                             std::ostringstream out, err;
                             const int code = ctl::Run(arguments, in, out, err);
                             output = out.str() + err.str();
                             return code == 0;
                           }))
        << line << "\n"
        << output;
    std::cout << "$ " << Substituted(line) << "\n" << output;
    return output;
  }

  static std::string Path(const std::string& type, int key) {
    return fmt::format("/types/{}/buckets/b/keys/k{}", type, key);
  }
  int Status(size_t node, const std::string& path) {
    const auto answer = httplib::Client("http://" + cluster_.node(node).http()).Get(path.c_str());
    return answer ? answer->status : 0;
  }
  void WriteAll(const std::string& type, int w) {
    httplib::Client client("http://" + cluster_.node(2).http());
    for (int key = 0; key < kKeys; ++key) {
      const std::string target = Path(type, key) + fmt::format("?w={}&pw={}", w, w);
      const auto answer = client.Put(target.c_str(), fmt::format("value {}", key), "text/plain");
      ASSERT_TRUE(answer && answer->status / 100 == 2) << target << (answer ? answer->body : "");
    }
  }

  // Sets the variables that the page uses. The first node's disk returns later.
  void LoseTwoDisks(const std::string& found_again) {
    variables_ = {{"$SURVIVOR", cluster_.node(2).admin()},
                  {"$CLUSTER", Admin(2).GetIdentity().value().cluster_id},
                  {"$LOST_A", IdOf(0)},
                  {"$LOST_B", IdOf(1)},
                  {"$WHO", "ada"}};
    cluster_.node(0).Kill();
    cluster_.node(1).Kill();
    std::filesystem::create_directory(found_again);
    std::filesystem::rename(cluster_.node(0).data_directory(), found_again + "/data");
    std::filesystem::remove_all(cluster_.node(1).data_directory());
  }
  void StartEmptyNodes() {
    for (const size_t node : {0, 1}) cluster_.node(node).Start();
    ASSERT_TRUE(Eventually(seconds(60), [&] {
      return Admin(0).GetIdentity().has_value() && Admin(1).GetIdentity().has_value() &&
             Admin(2).GetMembers().value_or(admin::Members{}).members.size() >= 5;
    }));
    variables_["$NEW_A"] = IdOf(0);
    variables_["$NEW_B"] = IdOf(1);
  }
  // The receiver waits, and `progress` names the command that ends this.
  void ReadWhatWaits() {
    admin::Operation waiting;
    ASSERT_TRUE(Eventually(seconds(30), [&] {
      waiting = Admin(2).GetOperation("replace-a").value_or(admin::Operation{});
      return !waiting.waits.empty();
    })) << waiting.message;
    EXPECT_THAT(waiting.message, HasSubstr("accept-loss"));
    EXPECT_EQ(waiting.waits.at(0).owners, std::vector<std::string>{variables_["$LOST_B"]});
    variables_["$PARTITIONS"] = admin::FormatRanges(waiting.waits.at(0).partitions);
  }
  void RunThePage() {
    const std::vector<std::string> commands = CommandsOf(InSourceTree("docs/operations.md"), kSection);
    ASSERT_FALSE(commands.empty());
    for (const std::string& command : commands) {
      if (command.find("$PARTITIONS") != std::string::npos) ASSERT_NO_FATAL_FAILURE(ReadWhatWaits());
      const std::string output = Run(command);
      if (command.find("force-topology") == std::string::npos) continue;
      EXPECT_THAT(output, HasSubstr("epoch 2."));
      EXPECT_THAT(output, HasSubstr("by 'ada'"));
      ASSERT_NO_FATAL_FAILURE(StartEmptyNodes());
    }
  }
  // Only keys of these partitions with N=2 are lost.
  void ExpectTheRest(const std::set<uint32_t>& gone) {
    int lost = 0;
    for (int key = 0; key < kKeys; ++key) {
      const size_t node = static_cast<size_t>(key) % 3;
      EXPECT_EQ(Status(node, Path("siblings", key) + "?r=3&pr=3"), 200) << key;
      const auto located = Admin(2).Locate("pairs", "b", fmt::format("k{}", key));
      ASSERT_TRUE(located.has_value()) << located.error().message;
      const bool named = gone.contains(located->partition);
      EXPECT_EQ(Status(node, Path("pairs", key) + "?r=2&pr=2"), named ? 404 : 200) << key;
      lost += named ? 1 : 0;
    }
    std::cout << fmt::format(
        "{0} keys with N=3: all there; {0} with N=2: {1} there, {2} lost, in the {3} named partitions\n", kKeys,
        kKeys - lost, lost, gone.size());
  }

  RealCluster cluster_;
  std::map<std::string, std::string> variables_;
};

TEST_F(Recovery, DocumentedCommandsRestoreSurvivingDataAndNameTheRest) {
  cluster_.Create(32);
  ::setenv("DYNAMO_ADMIN", cluster_.node(2).admin().c_str(), 1);
  Run("dynamoctl type create pairs --policy siblings --n 2");
  ASSERT_TRUE(Eventually(seconds(30), [&] { return Status(2, Path("pairs", 0)) == 404; }));
  ASSERT_NO_FATAL_FAILURE(WriteAll("siblings", 3));
  ASSERT_NO_FATAL_FAILURE(WriteAll("pairs", 2));

  const std::string found_again = cluster_.directory() + "/found";
  LoseTwoDisks(found_again);
  ASSERT_NO_FATAL_FAILURE(RunThePage());

  const admin::Topology topology = Admin(2).GetTopology().value();
  EXPECT_EQ(topology.generation, 2u);
  EXPECT_EQ(topology.members.size(), 3u);
  EXPECT_EQ(topology.voters.size(), 3u);
  ASSERT_EQ(topology.losses.size(), 2u);
  EXPECT_FALSE(topology.losses[0].partitions.empty());
  ASSERT_NO_FATAL_FAILURE(ExpectTheRest({topology.losses[0].partitions.begin(), topology.losses[0].partitions.end()}));
  ASSERT_NO_FATAL_FAILURE(WriteAll("siblings", 3));

  NodeProcess returned(found_again, fmt::format("127.0.{}.9", kRecoverySubnet), {"--seeds", cluster_.node(2).peer()});
  returned.Start();
  EXPECT_TRUE(Eventually(seconds(60), [&] {
    const auto identity = admin::Client(returned.admin(), seconds(5)).GetIdentity();
    return identity && identity->state == "removed";
  })) << returned.Log();
  returned.Kill();
}

}  // namespace
}  // namespace dynamo::cluster
