#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/name_list.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/progress.h"
#include "tools/dynamoctl/redis_keys.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

struct ListingArguments {
  std::string type = "default", bucket;
};

// A string, or {"base64": ...} if the name is not UTF-8.
json::value NameToJson(const std::string& name) {
  if (FindInvalidUtf8(name) == std::string::npos) return json::string(name);
  return json::object{{"base64", Base64Encode(name)}};
}

// What was found is printed all the same.
Status StatusOfListing(bool perhaps_in_part) {
  return perhaps_in_part ? Fail(Errc::kQuorumUnmet, kListedInPart) : Status();
}

Result<NameList> ListWithProgress(const Settings& settings, const std::string& type, const std::string& bucket) {
  ObjectClient client(settings.http);
  Progress progress(settings.terminal, bucket.empty() ? "buckets" : "keys");
  return ListNames(client, type, bucket, [&] { progress.Step(); });
}

// The stored name of the bucket in the arguments. Tells of an ordinary bucket that its name hides.
Result<std::string> BucketToList(const Settings& settings, const ListingArguments& arguments) {
  ObjectClient client(settings.http);
  const auto hides = HidesOrdinaryBucket(client, arguments.type, arguments.bucket);
  if (!hides) return Fail(hides.error());
  if (*hides) *settings.err << "dynamoctl: " << HiddenBucketText(arguments.type, arguments.bucket) << '\n';
  return redis::StoredBucketName(arguments.type, arguments.bucket);
}

// As JSON, one document: {"keys":["a","b"]}. `given`: the name to print for a stored one; nullopt: none.
Status PrintNames(const Settings& settings, const char* what, Result<NameList> names,
                  const std::function<std::optional<std::string>(const std::string&)>& given) {
  if (!names) return Fail(names.error());
  std::ostream& out = *settings.out;
  const char* separator = "";
  if (settings.json()) out << fmt::format("{{\"{}\":[", what);
  Status printed = names->ForEach([&](const std::string& stored) -> Status {
    const std::optional<std::string> name = given(stored);
    if (!name) return {};
    if (settings.json()) {
      out << separator << json::serialize(NameToJson(*name));
      separator = ",";
    } else {
      out << LineText(*name) << '\n';
    }
    return {};
  });
  if (!printed) return printed;
  if (settings.json()) out << "]}\n";
  return StatusOfListing(names->perhaps_in_part());
}

// For a bucket without keys. Other commands take TYPE/BUCKET/KEY, so people try TYPE/BUCKET.
Status CheckIsNoTypeAndBucket(const Settings& settings, const ListingArguments& arguments) {
  const size_t slash = arguments.bucket.find('/');
  if (arguments.type != "default" || slash == 0 || slash == std::string::npos) return {};
  const std::string type = arguments.bucket.substr(0, slash);
  if (!ObjectClient(settings.http).GetProperties(type, "")) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("the type default has no bucket {}; for a bucket of the type {}, write: --type {} {}",
                          LineText(arguments.bucket), LineText(type), LineText(type),
                          LineText(arguments.bucket.substr(slash + 1))));
}

Status PrintKeys(const Settings& settings, const ListingArguments& arguments) {
  if (arguments.bucket.empty()) return Fail(Errc::kInvalidArgument, "the name of the bucket is empty");
  const auto bucket = BucketToList(settings, arguments);
  if (!bucket) return Fail(bucket.error());
  auto keys = ListWithProgress(settings, arguments.type, *bucket);
  if (keys && keys->size() == 0 && !keys->perhaps_in_part()) {
    if (Status meant = CheckIsNoTypeAndBucket(settings, arguments); !meant) return meant;
    *settings.err << fmt::format(
        "The bucket {} of the type {} has no keys; use --type to select another bucket type.\n",
        LineText(arguments.bucket), LineText(arguments.type));
  }
  const bool of_database = redis::DatabaseNamed(arguments.type, arguments.bucket).has_value();
  return PrintNames(settings, "keys", std::move(keys), [&](const std::string& key) -> std::optional<std::string> {
    if (!of_database) return key;
    if (!redis::HasPositionOfItsKey(key)) return std::nullopt;
    return std::string(redis::KeyIn(key));
  });
}

Status PrintBuckets(const Settings& settings, const ListingArguments& arguments) {
  return PrintNames(settings, "buckets", ListWithProgress(settings, arguments.type, ""),
                    [&](const std::string& bucket) { return redis::GivenBucketName(arguments.type, bucket); });
}

struct KeyCount {
  uint64_t keys = 0;
  bool perhaps_in_part = false;
};

Result<KeyCount> CountKeys(const Settings& settings, const std::string& type, const std::string& given_bucket) {
  const bool of_database = redis::DatabaseNamed(type, given_bucket).has_value();
  ObjectClient client(settings.http);
  Progress progress(settings.terminal, "keys");
  uint64_t count = 0;
  const auto listed = client.List(type, redis::StoredBucketName(type, given_bucket), [&](std::string_view key) {
    if (!of_database || redis::HasPositionOfItsKey(key)) ++count;
    progress.Step();
  });
  if (!listed) return Fail(listed.error());
  return KeyCount{count, *listed == ObjectClient::Listed::kPerhapsInPart};
}

Status PrintCount(const Settings& settings, const ListingArguments& arguments) {
  const auto bucket = BucketToList(settings, arguments);
  if (!bucket) return Fail(bucket.error());
  const auto count = CountKeys(settings, arguments.type, arguments.bucket);
  if (!count) return Fail(count.error());
  if (Status meant = count->keys == 0 ? CheckIsNoTypeAndBucket(settings, arguments) : Status(); !meant) return meant;
  *settings.out << (settings.json() ? fmt::format("{{\"keys\":{}}}\n", count->keys) : fmt::format("{}\n", count->keys));
  return StatusOfListing(count->perhaps_in_part);
}

Status PrintCounts(const Settings& settings, const ListingArguments& arguments) {
  auto buckets = ListWithProgress(settings, arguments.type, "");
  if (!buckets) return Fail(buckets.error());
  std::vector<Row> rows;
  json::array list;
  uint64_t all = 0;
  bool perhaps_in_part = buckets->perhaps_in_part();
  Status counted = buckets->ForEach([&](const std::string& bucket) -> Status {
    const std::string given = redis::GivenBucketName(arguments.type, bucket);
    const auto count = CountKeys(settings, arguments.type, given);
    if (!count) return Fail(count.error());
    all += count->keys;
    perhaps_in_part |= count->perhaps_in_part;
    rows.push_back({LineText(given), std::to_string(count->keys)});
    list.push_back(json::object{{"bucket", NameToJson(given)}, {"keys", count->keys}});
    return {};
  });
  if (!counted) return counted;
  if (settings.json()) {
    *settings.out << json::serialize(json::object{{"keys", all}, {"buckets", std::move(list)}}) << '\n';
  } else {
    PrintTable(*settings.out, {"BUCKET", "KEYS"}, rows);
  }
  return StatusOfListing(perhaps_in_part);
}

Status Count(const Settings& settings, const ListingArguments& arguments) {
  return arguments.bucket.empty() ? PrintCounts(settings, arguments) : PrintCount(settings, arguments);
}

}  // namespace

void AddListingCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto add = [&](const char* name, const char* help, Status (*run)(const Settings&, const ListingArguments&)) {
    const auto arguments = std::make_shared<ListingArguments>();
    CLI::App* command = app.add_subcommand(name, help);
    command->add_option("--type", arguments->type, "Bucket type")->capture_default_str();
    command->callback([=] {
      *chosen = [=] {
        const Status whole = CheckSiteState(ObjectClient(settings->http).GetProperties(arguments->type, ""),
                                            arguments->type, /*writes=*/false);
        const Status listed = run(*settings, *arguments);
        return listed ? whole : listed;
      };
    });
    return std::pair(command, arguments);
  };
  const auto [keys, keys_arguments] =
      add("keys",
          "List the keys of a bucket, one per line; a backslash, control characters and bytes that are not UTF-8 are "
          "printed as \\\\, \\n or \\xHH, which printf %b reverses",
          PrintKeys);
  keys->add_option("bucket", keys_arguments->bucket, "Bucket")->required();
  add("buckets", "List the buckets of a bucket type that have keys, one per line, escaped as keys are", PrintBuckets);
  const auto [count, count_arguments] = add("count", "Count the keys of a bucket, or of all buckets of a type", Count);
  count->add_option("bucket", count_arguments->bucket, "Bucket; default: all buckets of the type");
}

}  // namespace dynamo::ctl
