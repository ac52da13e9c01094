#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <istream>
#include <memory>
#include <ostream>
#include <string>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/bucket_deletion.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/redis_keys.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

struct ObjectArguments {
  std::string object, value, context;
  std::string content_type = "text/plain";
  bool has_content_type = false, has_context = false;  // The user has given it.
  ObjectClient::Query query;
  BucketDeletion bucket;  // Of delete, instead of `object`.
};

// JSON strings are UTF-8 text; other bytes are printed as base64.
json::object ToJson(const Value& value) {
  boost::system::error_code error;
  json::parse(json::serialize(json::string(value.data)), error);
  json::object out{{"contentType", FullContentType(value)}, {"deleted", value.deleted}};
  if (error) {
    out["valueBase64"] = Base64Encode(value.data);
  } else {
    out["value"] = value.data;
  }
  return out;
}

Status Get(const Settings& settings, const ObjectArguments& arguments) {
  const auto name = ParseObjectName(arguments.object);
  if (!name) return Fail(name.error());
  if (redis::DatabaseNamed(name->type, name->bucket)) return PrintRedisKey(settings, *name, arguments.query);
  const auto found = ObjectClient(settings.http).Get(StoredName(*name), arguments.query);
  if (!found) return Fail(found.error());
  if (settings.json()) {
    json::array values;
    for (const Value& value : found->values) values.push_back(ToJson(value));
    *settings.out << json::serialize(json::object{{"found", !found->values.empty()},
                                                  {"values", std::move(values)},
                                                  {"context", found->context},
                                                  {"coordinator", found->coordinator}})
                  << '\n';
  }
  if (found->values.empty()) return Fail(Errc::kNotFound, fmt::format("{}: not found", arguments.object));
  if (settings.json()) return {};
  if (found->values.size() == 1) {
    *settings.out << found->values[0].data << '\n';
  } else {
    *settings.out << fmt::format("{} siblings:\n", found->values.size());
    for (const Value& value : found->values) {
      *settings.out << "  " << (value.deleted ? "(deleted)" : value.data) << '\n';
    }
  }
  *settings.out << "context: " << found->context << '\n';
  return {};
}

// A script whose read has failed passes an empty context. In a consistent type, its write would lose its condition.
Status CheckContext(ObjectClient& client, const std::string& type, const ObjectArguments& arguments) {
  if (!arguments.has_context || !arguments.context.empty()) return {};
  const auto properties = client.GetProperties(type, "");
  // A user may be allowed to write, but not to read properties.
  if (!properties || !IsConsistent(*properties)) return {};
  return Fail(Errc::kInvalidArgument, "--context is empty; leave it out to change a consistent key whatever its value");
}

Status Put(const Settings& settings, const ObjectArguments& arguments) {
  const auto name = ParseObjectName(arguments.object);
  if (!name) return Fail(name.error());
  Value value;
  value.data = arguments.value;
  value.content_type = arguments.content_type;
  if (value.data == "-") value.data.assign(std::istreambuf_iterator<char>(*settings.in), {});
  ObjectClient client(settings.http);
  if (Status given = CheckContext(client, name->type, arguments); !given) return given;
  const bool sets = arguments.context.empty() && redis::DatabaseNamed(name->type, name->bucket);
  const auto set = arguments.has_content_type && HasAttributes(value) ? ReplaceRedisObject : SetRedisKey;
  Status done = sets ? set(client, StoredName(*name), value, arguments.query)
                     : client.Put(StoredName(*name), value, arguments.context, arguments.query);
  if (!done) return done;
  WarnOfNoDatabase(settings, name->type, name->bucket);
  *settings.out << (settings.json() ? R"({"stored":true})"
                                    : fmt::format("stored {}", CountText(value.data.size(), "byte")))
                << '\n';
  return {};
}

Status Delete(const Settings& settings, const ObjectArguments& arguments) {
  BucketDeletion bucket = arguments.bucket;
  if (!bucket.bucket.empty()) {
    bucket.query = arguments.query;
    return DeleteBucket(settings, bucket);
  }
  const auto name = ParseObjectName(arguments.object);
  if (!name) return Fail(name.error());
  ObjectClient client(settings.http);
  if (Status given = CheckContext(client, name->type, arguments); !given) return given;
  Status done = client.Delete(StoredName(*name), arguments.context, arguments.query);
  if (!done) return done;
  WarnOfNoDatabase(settings, name->type, name->bucket);
  *settings.out << (settings.json() ? R"({"deleted":true})" : "deleted") << '\n';
  return {};
}

void AddQuorum(CLI::App* command, const std::shared_ptr<ObjectArguments>& arguments, const std::string& name,
               const std::string& help) {
  command->add_option_function<std::string>(
      "--" + name, [arguments, name](const std::string& value) { arguments->query[name] = value; }, help);
}

}  // namespace

void AddObjectCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<ObjectArguments>();
  const auto add = [&](const char* name, const char* help, Status (*run)(const Settings&, const ObjectArguments&)) {
    CLI::App* command = app.add_subcommand(name, help);
    command
        ->add_option("object", arguments->object,
                     "Name of the object: TYPE/BUCKET/KEY, for example siblings/carts/ann; for a Redis key: "
                     "redis/DATABASE/KEY, or redis-consistent/DATABASE/KEY for the databases 100 to 115")
        ->required();
    command->callback([=] { *chosen = [=] { return run(*settings, *arguments); }; });
    return command;
  };
  CLI::App* get = add("get",
                      "Read an object: print its value or siblings and their context; JSON output has binary values "
                      "as valueBase64",
                      Get);
  AddQuorum(get, arguments, "r",
            "Read quorum (R), the number of replicas that must answer: a number, one, quorum or all");
  AddQuorum(get, arguments, "pr", "Minimum number of primary owners among them (PR): a number, one, quorum or all");

  const auto on_context = [arguments](const std::string&) { arguments->has_context = true; };
  CLI::App* put = add("put",
                      "Write an object; with the context of a read, the write replaces the siblings that the read "
                      "returned, or in a consistent type fails if the object has changed",
                      Put);
  put->add_option("value", arguments->value, "Value to write; -: read it from standard input")->required();
  put->add_option("--context", arguments->context, "Context of the object, as printed by get; default: none")
      ->each(on_context);
  put->add_option("--content-type", arguments->content_type, "Content type of the value")
      ->capture_default_str()
      ->each([arguments](const std::string&) { arguments->has_content_type = true; });
  AddQuorum(put, arguments, "w",
            "Write quorum (W), the number of replicas that must store the value: a number, one, quorum or all");
  AddQuorum(put, arguments, "pw", "Minimum number of primary owners among them (PW): a number, one, quorum or all");

  CLI::App* erase = add("delete", "Delete an object, counter or set, or all keys of a bucket", Delete);
  CLI::Option* object = erase->get_option("object")->required(false);
  CLI::Option* context = erase->add_option(
      "--context", arguments->context, "Context of the object, as printed by get; default: the context of a new read");
  context->each(on_context);
  CLI::Option* bucket = erase->add_option("--bucket", arguments->bucket.bucket, "Delete all keys of this bucket")
                            ->excludes(object, context);
  erase->add_option("--type", arguments->bucket.type, "Bucket type of --bucket")->needs(bucket)->capture_default_str();
  erase->add_flag("--yes", arguments->bucket.confirmed, "Confirm --bucket; without it, the keys are only counted")
      ->needs(bucket);
  AddQuorum(erase, arguments, "w",
            "Write quorum (W), the number of replicas that must store the tombstone: a number, one, quorum or all");
}

}  // namespace dynamo::ctl
