// Exports of tables from the log.
#include <gmock/gmock.h>
#include <zlib.h>

#include <boost/json/parse.hpp>
#include <sstream>

#include "node/env/handler/export_handler.h"
#include "tests/sim/scenarios/tables/logged_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

constexpr char kExportsUrl[] = "s3://exports";

std::string Gunzipped(std::string file) {
  z_stream stream{};
  EXPECT_EQ(inflateInit2(&stream, MAX_WBITS + 16), Z_OK);
  std::string text(4u << 20, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(file.data());
  stream.avail_in = static_cast<uInt>(file.size());
  stream.next_out = reinterpret_cast<Bytef*>(text.data());
  stream.avail_out = static_cast<uInt>(text.size());
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  text.resize(stream.total_out);
  inflateEnd(&stream);
  return text;
}

std::vector<boost::json::value> JsonLinesIn(const std::string& text) {
  std::vector<boost::json::value> values;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) values.push_back(boost::json::parse(line));
  return values;
}

// The buffers are so small that changes are sorted in several runs, and exports have several files.
class ExportingCluster : public LoggedCluster {
 public:
  using Tags = std::map<std::string, std::string>;  // By partition key.

  ExportingCluster() : LoggedCluster(WithSmallBuffers()) {}

  void Change(Rng& rng, int times) {
    for (int i = 0; i < times; ++i) {
      const std::string key = std::to_string(rng.Below(80));
      const std::string tag = std::to_string(rng.Below(UINT32_MAX));
      const bool deletes = rng.Chance(0.3);
      Write(table::ItemWith({{"pk", table::Text(key)}, {"sk", table::Text("k")}, {"tag", table::Text(tag)}}),
            deletes ? table::WriteItem::Kind::kDelete : table::WriteItem::Kind::kPut);
      tags[key] = tag;
      if (deletes) tags.erase(key);
    }
  }

  ExportHandler& exports() { return node(at).service().exports(0); }
  ExportOrder OrderOf(WallMicros time, WallMicros from = 0) const {
    return {"orders", orders->schema().id, orders->schema().key, "arn", "uuid", kExportsUrl, {}, time, from, true};
  }
  TableExport AwaitEnd(const std::string& id) {
    EXPECT_TRUE(
        Poll([&] { return On(exports().Load(id)).value_or(TableExport()).state != TableExport::State::kRunning; }));
    return Must(On(exports().Load(id)));
  }
  TableExport Export(WallMicros time, WallMicros from = 0) {
    return AwaitEnd(Must(On(exports().Start(OrderOf(time, from)))).id);
  }

  // As an import does. The old images of an incremental export must be those of `table`.
  void Apply(const TableExport& ended, Tags* table) {
    ASSERT_EQ(ended.state, TableExport::State::kCompleted) << ended.failure;
    SimBackupFolders::Files& stored = backups().files(kExportsUrl);
    std::set<std::string> keys;
    for (const boost::json::value& file : JsonLinesIn(stored.at(ended.folder() + "/manifest-files.json"))) {
      for (const boost::json::value& line : JsonLinesIn(Gunzipped(stored.at(TextAt(file, "/dataFileS3Key"))))) {
        const std::string key = TextAt(line, "/Item/pk/S") + TextAt(line, "/Keys/pk/S");
        EXPECT_TRUE(keys.insert(key).second) << key;
        EXPECT_EQ((*table)[key], TextAt(line, "/OldImage/tag/S")) << key;
        (*table)[key] = TextAt(line, "/Item/tag/S") + TextAt(line, "/NewImage/tag/S");
        if ((*table)[key].empty()) table->erase(key);
      }
    }
    EXPECT_EQ(keys.size(), ended.items);
  }

  Tags tags;

 private:
  static SimClusterConfig WithSmallBuffers() {
    SimClusterConfig config = Config();
    config.service.export_buffer_bytes = 600;
    return config;
  }
  // Empty: there is none.
  static std::string TextAt(const boost::json::value& value, std::string_view pointer) {
    boost::system::error_code absent;
    const boost::json::value* found = value.find_pointer(pointer, absent);
    return found == nullptr ? "" : std::string(found->as_string());
  }
};

TEST(Exports, FullOneWithItsIncrementalOnesIsTheTableAtEachTime) {
  ExportingCluster cluster;
  Rng rng = cluster.world().MakeRng("changes");
  cluster.Change(rng, 100);
  cluster.StartLog();
  std::vector<std::pair<WallMicros, ExportingCluster::Tags>> moments;
  for (int round = 0; round < 4; ++round) {
    cluster.Change(rng, round == 2 ? 0 : 120);
    moments.emplace_back(cluster.Logged(), cluster.tags);
  }
  cluster.Change(rng, 50);

  ExportingCluster::Tags imported;
  WallMicros from = 0;
  for (const auto& [time, tags] : moments) {
    ExportingCluster::Tags whole;
    cluster.Apply(cluster.Export(time), &whole);
    EXPECT_EQ(whole, tags);
    cluster.Apply(cluster.Export(time, std::exchange(from, time)), &imported);
    EXPECT_EQ(imported, tags);
  }
  EXPECT_EQ(Must(cluster.On(cluster.exports().List("", 100))).size(), 2 * moments.size());
  EXPECT_TRUE(cluster.Poll([&cluster] {
    return std::ranges::none_of(cluster.files(), [](const auto& file) { return file.first.starts_with("exports/"); });
  }));
}

TEST(Exports, EndAlthoughTheirNodeCrashesAndTheStorageFails) {
  ExportingCluster cluster;
  Rng rng = cluster.world().MakeRng("changes");
  cluster.StartLog();
  cluster.Change(rng, 300);
  const WallMicros time = cluster.Logged();
  const std::string id = Must(cluster.On(cluster.exports().Start(cluster.OrderOf(time)))).id;
  ASSERT_TRUE(cluster.RunUntil([&cluster] { return !cluster.backups().files(kExportsUrl).empty(); }, 1min));
  cluster.backups().SetFailures(0.3);
  for (size_t node = 0; node < cluster.size(); ++node) {
    cluster.node(node).Crash();
    cluster.RunFor(3s);
    cluster.node(node).Start();
    cluster.RunFor(3s);
  }
  cluster.backups().SetFailures(0);
  ExportingCluster::Tags imported;
  cluster.Apply(cluster.AwaitEnd(id), &imported);
  EXPECT_EQ(imported, cluster.tags);
}

TEST(Exports, GoOnWhileTheCatalogChangesItsLeader) {
  ExportingCluster cluster;
  Rng rng = cluster.world().MakeRng("changes");
  cluster.StartLog();
  cluster.Change(rng, 300);
  const TableExport started = Must(cluster.On(cluster.exports().Start(cluster.OrderOf(cluster.Logged()))));
  cluster.backups().SetLatency(200ms, 200ms);
  SimBackupFolders::Files& files = cluster.backups().files(kExportsUrl);
  const std::string first_file = started.folder() + "/_started";
  ASSERT_TRUE(cluster.RunUntil([&] { return files.erase(first_file) == 1; }, 1min));
  for (size_t node = 0; node < cluster.size(); ++node) {
    cluster.node(node).Pause();
    cluster.RunFor(6s);
    cluster.node(node).Resume();
    cluster.RunFor(6s);
  }
  ASSERT_FALSE(files.contains(started.summary_file()));
  cluster.backups().SetLatency(1ms, 1ms);
  ExportingCluster::Tags imported;
  cluster.Apply(cluster.AwaitEnd(started.id), &imported);
  EXPECT_EQ(imported, cluster.tags);
  EXPECT_FALSE(files.contains(first_file));
}

TEST(Exports, TokenRepeatsOnlyTheSameOrder) {
  ExportingCluster cluster;
  cluster.StartLog();
  ExportOrder order = cluster.OrderOf(cluster.Logged());
  order.token = "token";
  const std::string id = Must(cluster.On(cluster.exports().Start(order))).id;
  EXPECT_EQ(cluster.AwaitEnd(id).state, TableExport::State::kCompleted);
  EXPECT_EQ(Must(cluster.On(cluster.exports().Start(order))).id, id);
  ++order.request_hash;
  EXPECT_EQ(cluster.On(cluster.exports().Start(order)).error().code, Errc::kAlreadyExists);
}

TEST(Exports, TimeBeforeTheLogFailsWithoutASummary) {
  ExportingCluster cluster;
  const WallMicros early = cluster.Moment();
  cluster.RunFor(1min);
  cluster.StartLog();
  const TableExport ended = cluster.Export(early);
  EXPECT_EQ(ended.state, TableExport::State::kFailed);
  EXPECT_THAT(ended.failure, ::testing::Not(::testing::IsEmpty()));
  EXPECT_FALSE(cluster.backups().files(kExportsUrl).contains(ended.summary_file()));
}

}  // namespace
}  // namespace dynamo::sim
