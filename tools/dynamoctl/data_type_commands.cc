#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/error_phrases.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

struct DataArguments {
  std::string default_type, type, name, context;
  int64_t increment = 1;
  std::vector<std::string> elements;
};

// As for other commands, the first of three parts is the type, unless there is a --type. The key may contain slashes.
Result<ObjectName> NameOf(const DataArguments& arguments) {
  const std::string& text = arguments.name;
  if (arguments.type.empty() && std::ranges::count(text, '/') > 1) return ParseObjectName(text);
  const size_t slash = text.find('/');
  if (slash == 0 || slash == std::string::npos || slash + 1 == text.size()) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("'{}' is not a name: expected BUCKET/KEY or TYPE/BUCKET/KEY, for example carts/ann", text));
  }
  return ObjectName{arguments.type.empty() ? arguments.default_type : arguments.type, text.substr(0, slash),
                    text.substr(slash + 1)};
}

Status Get(const Settings& settings, const DataArguments& arguments) {
  const auto name = NameOf(arguments);
  if (!name) return Fail(name.error());
  const auto found = ObjectClient(settings.http).GetData(*name);
  if (!found) return Fail(found.error());
  std::ostream& out = *settings.out;
  const bool exists = !found->value.is_null();
  if (settings.json()) {
    const json::object whole{{"found", exists}, {"value", found->value}, {"context", found->context}};
    out << json::serialize(whole) << '\n';
  }
  if (!exists) return Fail(Errc::kNotFound, fmt::format("{}: not found", arguments.name));
  if (settings.json()) return {};
  if (const json::array* elements = found->value.if_array()) {
    for (const json::value& element : *elements) out << LineText(element.as_string()) << '\n';
  } else {
    out << json::serialize(found->value) << '\n';
  }
  return {};
}

// Prints `done`, for example "added".
Status Change(const Settings& settings, const ObjectName& name, const json::object& change, const char* done) {
  if (Status changed = ObjectClient(settings.http).ChangeData(name, change); !changed) return changed;
  *settings.out << (settings.json() ? json::serialize(json::object{{done, true}}) : done) << '\n';
  return {};
}

Status Increment(const Settings& settings, const DataArguments& arguments) {
  const auto name = NameOf(arguments);
  if (!name) return Fail(name.error());
  return Change(settings, *name, json::object{{"increment", arguments.increment}}, "added");
}

Status AddElements(const Settings& settings, const DataArguments& arguments) {
  const auto name = NameOf(arguments);
  if (!name) return Fail(name.error());
  return Change(settings, *name, json::object{{"add_all", json::value_from(arguments.elements)}}, "added");
}

Status RemoveElements(const Settings& settings, const DataArguments& arguments) {
  const auto name = NameOf(arguments);
  if (!name) return Fail(name.error());
  std::string context = arguments.context;
  if (context.empty()) {
    const auto found = ObjectClient(settings.http).GetData(*name);
    if (!found) return Fail(found.error());
    if (found->value.is_null()) return Fail(Errc::kNotFound, fmt::format("{}: not found", arguments.name));
    context = found->context;
  }
  const json::object change{{"remove_all", json::value_from(arguments.elements)}, {"context", context}};
  return Change(settings, *name, change, "removed");
}

// Unlike buckets, bucket types with a datatype must be created before their first use.
Status WithAdvice(Status done, const std::string& datatype) {
  if (done) return done;
  const std::string& message = done.error().message;
  const auto type = phrase::UnknownTypeIn(message);
  if (!type) return done;
  return Fail(done.error().code,
              fmt::format("{}; create it with: dynamoctl type create {} --datatype {}", message, *type, datatype));
}

}  // namespace

void AddDataTypeCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto add = [=](CLI::App* group, const std::shared_ptr<DataArguments>& arguments, const char* name,
                       const char* help, Status (*run)(const Settings&, const DataArguments&)) {
    CLI::App* command = group->add_subcommand(name, help);
    command->add_option("name", arguments->name, "Name: BUCKET/KEY or TYPE/BUCKET/KEY, for example carts/ann")
        ->required();
    command->add_option("--type", arguments->type,
                        fmt::format("Bucket type; the name is then BUCKET/KEY. Default: {}", arguments->default_type));
    const std::string datatype = group->get_name();
    command->callback([=] { *chosen = [=] { return WithAdvice(run(*settings, *arguments), datatype); }; });
    return command;
  };

  CLI::App* counter = app.add_subcommand("counter", "Read and change counters");
  counter->require_subcommand(1);
  const auto amount = std::make_shared<DataArguments>();
  amount->default_type = "counters";
  add(counter, amount, "get", "Print the value of a counter", Get);
  add(counter, amount, "add", "Add a number to a counter", Increment)
      ->add_option("number", amount->increment, "Number to add; it may be negative")
      ->capture_default_str();

  CLI::App* set = app.add_subcommand("set", "Read and change sets");
  set->require_subcommand(1);
  const auto elements = std::make_shared<DataArguments>();
  elements->default_type = "sets";
  add(set, elements, "get", "Print the elements of a set, one per line, escaped as keys are", Get);
  add(set, elements, "add", "Add elements to a set", AddElements)
      ->add_option("elements", elements->elements, "Elements to add")
      ->required();
  CLI::App* remove = add(set, elements, "remove",
                         "Remove elements from a set; an element that is added concurrently stays", RemoveElements);
  remove->add_option("elements", elements->elements, "Elements to remove")->required();
  remove->add_option("--context", elements->context,
                     "Context of the set, as printed by set get -o json; default: the context of a new read");
}

}  // namespace dynamo::ctl
