#include "common/kube/size_limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "common/base/text.h"
#include "common/kube/conditions.h"
#include "common/kube/watch_stream.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::kube {
namespace {

TEST(BoundedMessage, KeepsBothEndsAndWholeCharacters) {
  EXPECT_EQ(BoundedMessage(std::string(100, 'x'), 100), std::string(100, 'x'));
  EXPECT_EQ(BoundedMessage("a\xff"), "a\uFFFD");
  std::string message = "field: ";
  for (int i = 0; i < 100; ++i) message += "\U0001F600";
  message += "; advice";
  for (size_t bytes_max = 100; bytes_max < 120; ++bytes_max) {
    const std::string cut = BoundedMessage(message, bytes_max);
    EXPECT_LE(cut.size(), bytes_max);
    EXPECT_EQ(FindInvalidUtf8(cut), std::string::npos);
    EXPECT_TRUE(cut.starts_with("field: ") && cut.ends_with("; advice")) << cut;
  }
}

TEST(ParseWithin, OmitsWhatExceedsALimitAndNothingElse) {
  const std::vector<SizeLimit> limits = {{{"spec.a", "spec.b.c"}, 12}};
  const std::string text = R"( {"x": "}\"\\", "spec": {"a": [ "\u0026]" ], "b": {"c": [[1, 2]], "d": [[1, 2]]}}} )";
  const Object object = ParseWithin(limits, text).value();
  EXPECT_EQ(object.at("spec"), json::parse(R"({"a": ["&]"], "b": {"c": null, "d": [[1, 2]]}})"));
  EXPECT_EQ(StringAt(object, "x"), R"(}"\)");
  EXPECT_EQ(OmittedBytes(object, "spec.a"), 0u);
  EXPECT_EQ(OmittedBytes(object, "spec.b.c"), 7u);
  EXPECT_EQ(ParseWithin({{{"spec.a", "spec.b.c"}, 13}}, text).value(), ParseObject(text).value());
  const Object list = ParseWithin(limits, R"({"items": [)" + text + ", {}," + text + "]}").value();
  EXPECT_EQ(ArrayAt(list, "items"), (json::array{object, Object{}, object}));
  for (size_t size = 0; size < text.size() - 1; ++size) EXPECT_FALSE(ParseWithin(limits, text.substr(0, size))) << size;
}

TEST(SizeLimits, HoldForEveryResponseAndWatchEvent) {
  testing::FakeApiServer api;
  testing::ManualClock clock;
  const auto client = RestClient::Make(api.config(), &clock, nullptr).value();
  Resource resource = Services();
  resource.limits = {{{"spec.free"}, 100}};
  const auto is_short = [](const Object& object) {
    return OmittedBytes(object, "spec.free") > 0 && json::serialize(object).size() < 1000;
  };
  const json::array junk(40'000, json::value(0));
  const std::string version = client->List(resource, "shop").value().resource_version;
  const Object object{{"metadata", {{"name", "a"}, {"namespace", "shop"}, {"managedFields", junk}}},
                      {"spec", {{"free", junk}}}};
  EXPECT_TRUE(is_short(client->Create(resource, object).value()));
  EXPECT_TRUE(is_short(client->Get(resource, "shop", "a").value()));
  EXPECT_TRUE(is_short(client->List(resource, "shop").value().items.at(0)));
  EXPECT_TRUE(is_short(client->StatusPatch(resource, "shop", "a", {{"status", {{"x", 1}}}}).value()));
  int events = 0;
  std::ignore = WatchStream(client.get(), {}).Run(resource, "shop", {}, version, [&](const WatchEvent& event) {
    EXPECT_TRUE(is_short(event.object));
    if (++events == 1) api.EndWatches();
  });
  EXPECT_GT(events, 0);
}

TEST(ParseObject, ReadsWhatLiesBesideValuesThatAreNestedTooDeeply) {
  const std::string deep = std::string(5000, '[') + R"("]\"]", "\\")" + std::string(5000, ']');
  const Result<Object> parsed = ParseObject(R"({"before": "[{", "deep": )" + deep + R"(, "after": "x"})");
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(StringAt(*parsed, "before") + StringAt(*parsed, "after"), "[{x");
}

}  // namespace
}  // namespace dynamo::kube
