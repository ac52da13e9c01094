#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <memory>
#include <ostream>
#include <random>
#include <string>
#include <vector>

#include "common/admin/client.h"
#include "common/admin/reserved_types.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

struct CreateTypeArguments {
  bool has_policy = false;  // The user has given it.
  std::string operation_id;
  admin::CreateTypeOperation operation;
};

struct ChangeTypeArguments {
  std::string operation_id;
  bool wait = false;
  admin::ChangeTypeOperation operation;
};

// Uses the epoch that the node reports now; the operation fails if the cluster changes in between.
template <class Operation>
Status SetEpoch(admin::Client& client, Operation* operation) {
  if (operation->epoch != 0) return {};
  const auto topology = client.GetTopology();
  if (!topology) return Fail(topology.error());
  operation->epoch = topology->epoch;
  return {};
}

std::string CopiesText(const admin::Topology::Type& type) {
  if (type.n_next != 0) return fmt::format("{} to {}", type.n_val, type.n_next);
  if (type.n_wanted != 0) return fmt::format("{} of {}", type.n_val, type.n_wanted);
  return std::to_string(type.n_val);
}

Status ListTypes(const Settings& settings) {
  const auto topology = admin::Client(settings.admin).GetTopology();
  if (!topology) return Fail(topology.error());
  std::ostream& out = *settings.out;
  if (settings.json()) {
    const json::value whole = ToJson(*topology);
    out << json::serialize(json::object{{"epoch", topology->epoch}, {"types", whole.at("types")}}) << '\n';
    return {};
  }
  const auto has_datatype = [](const auto& type) { return type.datatype.has_value(); };
  const bool datatypes = std::ranges::any_of(topology->types, has_datatype);
  Row heads{"NAME", "POLICY", "N", "DURABILITY"};
  if (datatypes) heads.emplace_back("DATATYPE");
  const auto sites = topology->site ? admin::Client(settings.admin).GetSites() : admin::Sites();
  if (!sites) return Fail(sites.error());
  if (topology->site) heads.emplace_back("SHARED WITH");
  std::vector<Row> rows;
  for (const auto& type : topology->types) {
    rows.push_back({type.name, type.policy, CopiesText(type), type.durability});
    if (datatypes) rows.back().push_back(type.datatype.value_or("-"));
    const std::vector<std::string> others = sites->SharersOf(type.name);
    if (topology->site) rows.back().push_back(others.empty() ? "-" : fmt::to_string(fmt::join(others, ",")));
  }
  PrintTable(out, heads, rows);
  return {};
}

Status CreateType(const Settings& settings, const CreateTypeArguments& arguments) {
  admin::Client client(settings.admin);
  const admin::CreateTypeOperation& operation = arguments.operation;
  const std::string_view api = ApiOfConsistentType(operation.name);
  if (!api.empty() && !arguments.has_policy)
    return Fail(Errc::kInvalidArgument,
                fmt::format("{} need --policy consistent, and the policy cannot be changed later", api));
  if (operation.name == "redis" && !arguments.has_policy) {
    return Fail(Errc::kInvalidArgument,
                "name the policy, which cannot be changed later: --policy consistent, as the first Redis command "
                "chooses it, or --policy siblings for caches and sites, where a lock can have two holders");
  }
  const auto done = client.Start(OperationId(arguments.operation_id, "type", json::serialize(ToJson(operation))),
                                 "create-bucket-type", operation);
  if (!done) return Fail(done.error());
  if (!api.empty() && operation.policy != "consistent")
    *settings.err << fmt::format("Warning: with this policy, the cluster cannot have {}.\n", api);
  if (settings.json()) return PrintJson(settings, ToJson(*done));
  // The cluster answers a repeated operation as it did the first time.
  const admin::Topology topology = client.GetTopology().value_or(admin::Topology());
  for (const auto& type : topology.types) {
    if (type.name != operation.name || type.n_val == operation.n_val) continue;
    if (type.n_wanted == operation.n_val) {
      *settings.out << fmt::format("Created {}; it has N = {} now, and grows to {} as members join\n", done->message,
                                   type.n_val, type.n_wanted);
      return {};
    }
    *settings.out << fmt::format(
        "Bucket type {} was created earlier, and has N = {} now; dynamoctl type change changes N\n", type.name,
        type.n_val);
    return {};
  }
  *settings.out << fmt::format("Created {}\n", done->message);
  return {};
}

Status ChangeType(const Settings& settings, const ChangeTypeArguments& arguments) {
  admin::Client client(settings.admin);
  admin::ChangeTypeOperation operation = arguments.operation;
  if (Status seen = SetEpoch(client, &operation); !seen) return seen;
  // The id depends on the epoch, since a type may get back an N that it had before.
  const std::string id = OperationId(arguments.operation_id, "type", json::serialize(ToJson(operation)));
  const auto done = client.Start(id, "change-bucket-type", operation);
  if (!done) return Fail(done.error());
  return PrintChange(settings, *done, arguments.wait);
}

Status DeleteType(const Settings& settings, const admin::CreateTypeOperation& operation) {
  // The name may have had a type of its own before, so the id is new.
  std::random_device random;
  const std::string id = fmt::format("delete-type-{:08x}{:08x}", random(), random());
  const auto done = admin::Client(settings.admin, std::chrono::minutes(1)).Start(id, "delete-bucket-type", operation);
  if (!done) return Fail(done.error());
  if (settings.json()) return PrintJson(settings, ToJson(*done));
  *settings.out << fmt::format("Deleted {}\n", done->message);
  return {};
}

void AddDelete(CLI::App* type, const Settings* settings, Chosen* chosen) {
  const auto operation = std::make_shared<admin::CreateTypeOperation>();
  CLI::App* erase = type->add_subcommand("delete", "Delete a bucket type that has no keys; all members must be up");
  erase->add_option("name", operation->name, "Name of the bucket type")->required();
  erase->callback([=] { *chosen = [=] { return DeleteType(*settings, *operation); }; });
}

void AddChange(CLI::App* type, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<ChangeTypeArguments>();
  CLI::App* change = type->add_subcommand(
      "change", "Change the number of replicas (N) of a bucket type; data is copied in the background");
  change->add_option("name", arguments->operation.name, "Name of the bucket type")->required();
  change->add_option("--n", arguments->operation.n_val, "New number of replicas of each object (N)")->required();
  change->add_option("--epoch", arguments->operation.epoch,
                     "Fail if the cluster is no longer at this epoch; default: the current epoch of the node");
  change->add_option("--operation-id", arguments->operation_id,
                     "Id of the operation; repeating a command with the same id has no further effect");
  change->add_flag("--wait", arguments->wait, "Show the progress until the change ends");
  change->callback([=] { *chosen = [=] { return ChangeType(*settings, *arguments); }; });
}

}  // namespace

void AddTypeCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  CLI::App* type = app.add_subcommand("type", "List, create, change and delete bucket types");
  type->require_subcommand(1);
  type->add_subcommand("list", "List the bucket types of the cluster")->callback([=] {
    *chosen = [=] { return ListTypes(*settings); };
  });
  AddChange(type, settings, chosen);
  AddDelete(type, settings, chosen);
  const auto arguments = std::make_shared<CreateTypeArguments>();
  admin::CreateTypeOperation& operation = arguments->operation;
  CLI::App* create = type->add_subcommand("create", "Create a bucket type");
  create->add_option("name", operation.name, "Name of the bucket type: 1 to 64 letters, digits, '-' or '_'")
      ->required();
  create
      ->add_option("--policy", operation.policy,
                   "Conflict resolution: keep concurrent writes as siblings, keep only the last write (lww), or order "
                   "all writes "
                   "by a majority (consistent); it cannot be changed later")
      ->check(CLI::IsMember({"siblings", "lww", "consistent"}))
      ->capture_default_str();
  create->add_option("--n", operation.n_val, "Number of replicas of each object (N); 1, 3, 5 or 7 in a consistent type")
      ->capture_default_str();
  create
      ->add_option("--durability", operation.durability,
                   "When writes are acknowledged: after they are synced to disk (sync), or before (interval, memory); "
                   "see the setting sync-interval-ms")
      ->check(CLI::IsMember({"sync", "interval", "memory"}))
      ->capture_default_str();
  create
      ->add_option("--datatype", operation.datatype,
                   "What the type holds instead of objects: counters (counter), sets (set) or sets that only grow "
                   "(gset), whose concurrent changes are merged; it cannot be changed later")
      ->check(CLI::IsMember({"counter", "set", "gset"}));
  create->add_option("--epoch", operation.epoch, "Fail if the cluster is no longer at this epoch; default: any epoch");
  create->add_option("--operation-id", arguments->operation_id,
                     "Id of the operation; repeating a command with the same id has no further effect");
  create->callback([=] {
    arguments->has_policy = create->count("--policy") > 0;
    *chosen = [=] { return CreateType(*settings, *arguments); };
  });
}

}  // namespace dynamo::ctl
