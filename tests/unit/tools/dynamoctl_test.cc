#include <gtest/gtest.h>
#include <httplib.h>

#include <string>
#include <vector>

#include "common/admin/client.h"
#include "common/admin/http_client.h"
#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/object_client.h"

namespace dynamo::ctl {
namespace {

TEST(Dynamoctl, InvalidCommandLinesExitWithTwo) {
  EXPECT_EQ(Ctl({}).code, 2);
  EXPECT_EQ(Ctl({"fly"}).code, 2);
  EXPECT_EQ(Ctl({"get"}).code, 2);
  EXPECT_EQ(Ctl({"status", "-o", "xml"}).code, 2);
  const Outcome no_object = Ctl({"get", "just-a-key"});
  EXPECT_EQ(no_object.code, 2);
  EXPECT_NE(no_object.err.find("TYPE/BUCKET/KEY"), std::string::npos);
  EXPECT_EQ(Ctl({"cluster", "create", "--members", "no-port"}).code, 2);
  EXPECT_EQ(Ctl({"--help"}).code, 0);
}

TEST(Dynamoctl, AMissingOrMisspelledCommandGetsTheListOfCommands) {
  EXPECT_EQ(Ctl({}).err.find("dynamoctl: a command is missing; dynamoctl has the commands status, members, "), 0u);
  EXPECT_EQ(Ctl({"statsu"}).err.find("dynamoctl: 'statsu' is not a command; dynamoctl has "), 0u);
  const Outcome join = Ctl({"cluster", "jion", "node4"});
  EXPECT_EQ(join.err.find("dynamoctl: 'jion' is not a command; cluster has the commands create, join, "), 0u)
      << join.err;
  EXPECT_NE(Ctl({"cluster", "join"}).err.find("node is required"), std::string::npos);
}

TEST(AdminClient, StaysWithTheFirstNodeThatCanBeReached) {
  std::string asked;
  const auto node = [&asked](char name, const Status& state) {
    return [&asked, name, state](const std::string&, const std::string&,
                                 const std::string&) -> Result<admin::Client::Reply> {
      asked += name;
      if (!state) return Fail(state.error());
      return admin::Client::Reply{200, std::string(1, name)};
    };
  };
  const Status down = Fail(Errc::kUnavailable, "cannot connect"), silent = Fail(Errc::kTimeout, "silent");
  admin::Client third(admin::Client::FirstReachable({node('a', down), node('b', down), node('c', {}), node('d', {})}));
  EXPECT_EQ(third.GetMetrics(), "c");
  EXPECT_EQ(third.GetMetrics(), "c");
  EXPECT_EQ(asked, "abcc");
  asked.clear();
  admin::Client none(admin::Client::FirstReachable({node('a', down), node('b', down)}));
  EXPECT_EQ(none.GetMetrics().error().message, "cannot connect");
  EXPECT_EQ(asked, "ab");
  asked.clear();
  // It may have begun what it was asked for.
  admin::Client slow(admin::Client::FirstReachable({node('a', silent), node('b', {})}));
  EXPECT_EQ(slow.GetMetrics().error().code, Errc::kTimeout);
  EXPECT_EQ(asked, "a");
}

TEST(Dynamoctl, StatusNamesTheNodeAndItsFullDisk) {
  ScriptedNode node;
  node.AnswerGet("/identity", R"({"nodeID":"a1","bootNumber":2,"state":"normal"})");
  node.AnswerGet("/readyz", "ready");
  node.AnswerGet("/members", R"({"nodeID":"a1","members":[{"id":"b2","name":"two"},{"id":"a1","name":"zwei"}]})");
  node.AnswerGet("/hints", R"({"total":3,"owners":[]})");
  EXPECT_EQ(Ctl({"status", "--admin", node.endpoint()}).out.find("Disk"), std::string::npos)
      << "the node does not tell";
  node.AnswerGet("/disk", R"({"capacityBytes":4096,"freeBytes":1024,"dataBytes":2048,"readOnly":true})");
  const Outcome status = Ctl({"status", "--admin", node.endpoint()});
  EXPECT_EQ(status.out.find("Node     zwei a1 (ready, boot 2)\n"), 0u) << status.out;
  EXPECT_NE(status.out.find("Disk     1.0 KiB of 4.0 KiB free, 2.0 KiB of data; this node REJECTS WRITES"),
            std::string::npos)
      << status.out;
  node.AnswerGet("/topology", R"({"clusterID":"c","epoch":7,"partitions":8,"changeID":"join-x","moved":1,"toMove":4,)"
                              R"("types":[{"name":"tables","policy":"consistent","nVal":3}]})");
  EXPECT_NE(Ctl({"status", "--admin", node.endpoint()}).out.find("Change   join-x: 1 of 4 partitions"),
            std::string::npos);
  EXPECT_LT(status.out.find("\ntwo "), status.out.find("\nzwei ")) << "sorted by name";
  EXPECT_NE(Ctl({"status", "-o", "json", "--admin", node.endpoint()}).out.find("\"disk\":{"), std::string::npos);
  node.server.Get("/safety", [](const httplib::Request& request, httplib::Response& response) {
    // The condensed list would have only the smallest N of a partition.
    EXPECT_NE(request.get_param_value("condensed"), "true");
    response.set_content(
        R"({"partitions":[{"partition":3,"nVal":3,"owners":3,"ready":1},{"partition":4,"nVal":3,"owners":3},)"
        R"({"partition":5,"nVal":2,"owners":2,"ready":1},{"partition":7,"nVal":3,"owners":3,"ready":2}]})",
        "application/json");
  });
  EXPECT_NE(Ctl({"status", "--admin", node.endpoint()}).out.find("Majority MISSING in 2 partitions (3-4)"),
            std::string::npos);
}

TEST(Dynamoctl, StatusNamesAMajorityThatLiveMembersLackWhileNChanges) {
  ScriptedNode node;
  node.AnswerGet("/identity", R"({"nodeID":"a1"})");
  node.AnswerGet("/members", R"({"members":[{"id":"a1","liveness":"alive"}]})");
  node.AnswerGet("/hints", "{}");
  node.AnswerGet("/topology", R"({"types":[{"name":"tables","policy":"consistent","nVal":1,"nNext":3}]})");
  node.AnswerGet("/safety", R"({"partitions":[{"partition":3,"nVal":3,"owners":3,"ready":1}]})");
  EXPECT_NE(Ctl({"status", "--admin", node.endpoint()}).out.find("Majority MISSING in 1 partition (3)"),
            std::string::npos);
}

TEST(Dynamoctl, NamesAnUnreachableNode) {
  std::string endpoint;
  {
    const ScriptedNode stopped;
    endpoint = stopped.endpoint();
  }
  const Outcome status = Ctl({"status", "--admin", endpoint});
  EXPECT_EQ(status.code, 1);
  EXPECT_NE(status.err.find(endpoint), std::string::npos);
  EXPECT_NE(status.err.find("check the address"), std::string::npos) << status.err;
  EXPECT_EQ(Ctl({"get", "t/b/k", "--http", endpoint}).code, 1);
}

TEST(Dynamoctl, GetPrintsTheValueOrSiblingsOrNotFound) {
  ScriptedNode node;
  node.server.Get("/types/siblings/buckets/b/keys/one",
                  [](const httplib::Request& request, httplib::Response& response) {
                    EXPECT_EQ(request.get_param_value("r"), "all");
                    response.set_header("X-Riak-Vclock", "ctx");
                    response.set_content("hello", "text/plain");
                  });
  node.server.Get("/types/siblings/buckets/b/keys/two", [](const httplib::Request&, httplib::Response& response) {
    response.status = 300;
    response.set_header("X-Riak-Vclock", "ctx");
    response.set_content(
        "\r\n--B\r\nContent-Type: text/plain\r\n\r\na\r\n--B\r\nX-Riak-Deleted: true\r\n\r\n\r\n--B--\r\n",
        "multipart/mixed; boundary=B");
  });
  node.server.Get("/types/siblings/buckets/b/keys/none", [](const httplib::Request&, httplib::Response& response) {
    response.status = 404;
    response.set_content("not found\n", "text/plain");
  });
  const std::string http = node.endpoint();
  EXPECT_EQ(Ctl({"get", "siblings/b/one", "--http", http, "--r", "all"}).out, "hello\ncontext: ctx\n");
  EXPECT_EQ(Ctl({"get", "siblings/b/two", "--http", http}).out, "2 siblings:\n  a\n  (deleted)\ncontext: ctx\n");
  EXPECT_EQ(Ctl({"get", "siblings/b/none", "--http", http, "-o", "json"}).code, 1);
  const Outcome none = Ctl({"get", "siblings/b/none", "--http", http});
  EXPECT_EQ(none.code, 1);
  EXPECT_EQ(none.err, "dynamoctl: siblings/b/none: not found\n");
  EXPECT_NE(Ctl({"get", "siblings/b/two", "--http", http, "-o", "json"}).out.find("\"deleted\":true"),
            std::string::npos);
}

TEST(Dynamoctl, PutSendsTheValueAndItsContext) {
  ScriptedNode node;
  std::string body, context;
  node.server.Put(R"(/types/t/buckets/b/keys/.*)", [&](const httplib::Request& request, httplib::Response& response) {
    body = request.body;
    context = request.get_header_value("X-Riak-Vclock");
    response.status = 204;
  });
  EXPECT_EQ(Ctl({"put", "t/b/a/b", "-", "--context", "ctx", "--http", node.endpoint()}, "from stdin").code, 0);
  EXPECT_EQ(body, "from stdin");
  EXPECT_EQ(context, "ctx");
}

TEST(Dynamoctl, CreateSendsAllMembersUnderAStableId) {
  ScriptedNode node;
  std::vector<std::string> paths, bodies;
  node.server.Put(R"(/operations/.*)", [&](const httplib::Request& request, httplib::Response& response) {
    paths.push_back(request.path);
    bodies.push_back(request.body);
    response.set_content(R"({"id":"x","type":"create","state":"done","message":"m","clusterID":"c"})",
                         "application/json");
  });
  const std::vector<std::string> command{"cluster",      "create", "--members", "127.0.0.1:1=z1:2,127.0.0.2:1",
                                         "--partitions", "64",     "--admin",   node.endpoint()};
  EXPECT_EQ(Ctl(command).out, "Created cluster c: m\n");
  EXPECT_EQ(Ctl(command).code, 0);
  ASSERT_EQ(paths.size(), 2u);
  EXPECT_EQ(paths[0], paths[1]);
  EXPECT_NE(bodies[0].find(R"("peerAddress":"127.0.0.1:1","zone":"z1","capacity":2)"), std::string::npos) << bodies[0];
  const std::vector<std::string> blanks{"cluster",      "create", "--members", "127.0.0.1:1=z1 : 2, 127.0.0.2:1 ",
                                        "--partitions", "64",     "--admin",   node.endpoint()};
  EXPECT_EQ(Ctl(blanks).code, 0);
  EXPECT_EQ(paths.back(), paths[0]);
  EXPECT_EQ(bodies.back(), bodies[0]);
}

TEST(Dynamoctl, CreateEndsWhenAllMembersServe) {
  ScriptedNode node;
  node.server.Put(R"(/operations/.*)", [](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"state":"done","message":"m","clusterID":"c"})", "application/json");
  });
  std::vector<std::string> starting{"a", "b", "c"};
  node.server.Get("/safety", [&starting](const httplib::Request&, httplib::Response& response) {
    starting.pop_back();
    admin::Safety safety;
    safety.unanswered = starting;
    response.set_content(boost::json::serialize(ToJson(safety)), "application/json");
  });
  const Outcome created = Ctl({"cluster", "create", "--members", "a:1,b:1,c:1", "--admin", node.endpoint()});
  EXPECT_EQ(created.code, 0);
  EXPECT_EQ(created.err, "");
  EXPECT_TRUE(starting.empty());
}

TEST(Dynamoctl, TypeCreateNeedsNoEpochAndHasAStableId) {
  ScriptedNode node;
  std::vector<std::string> paths, bodies;
  node.server.Put(R"(/operations/.*)", [&](const httplib::Request& request, httplib::Response& response) {
    paths.push_back(request.path);
    bodies.push_back(request.body);
    response.set_content(R"({"id":"x","type":"create-bucket-type","state":"done","message":"m","epoch":8})",
                         "application/json");
  });
  const std::vector<std::string> command{"type", "create",       "carts",  "--policy", "lww",          "--n",
                                         "2",    "--durability", "memory", "--admin",  node.endpoint()};
  EXPECT_EQ(Ctl(command).out, "Created m\n");
  EXPECT_EQ(Ctl(command).code, 0);
  ASSERT_EQ(paths.size(), 2u);
  EXPECT_EQ(paths[0], paths[1]);
  EXPECT_NE(bodies[0].find(R"("name":"carts","policy":"lww","durability":"memory","nVal":2,"epoch":0)"),
            std::string::npos)
      << bodies[0];
  EXPECT_EQ(Ctl({"type", "create", "carts", "--epoch", "7", "--admin", node.endpoint()}).code, 0);
  EXPECT_NE(bodies[2].find(R"("epoch":7)"), std::string::npos) << bodies[2];
  EXPECT_NE(Ctl({"type", "create", "carts", "-o", "json", "--admin", node.endpoint()}).out.find(R"("epoch":8)"),
            std::string::npos);
  EXPECT_EQ(Ctl({"type", "create", "carts", "--policy", "first", "--admin", node.endpoint()}).code, 2);
  const Outcome without_policy = Ctl({"type", "create", "redis-consistent", "--admin", node.endpoint()});
  EXPECT_NE(without_policy.err.find("need --policy consistent"), std::string::npos) << without_policy.err;
  const Outcome ordinary = Ctl({"type", "create", "redis-consistent", "--policy", "lww", "--admin", node.endpoint()});
  EXPECT_NE(ordinary.err.find("cannot have the Redis databases"), std::string::npos) << ordinary.err;
}

TEST(Dynamoctl, TypeListShowsTheTypesOfTheTopology) {
  ScriptedNode node;
  node.server.Get("/topology", [&](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"epoch":7,"types":[{"name":"carts","policy":"siblings","durability":"sync","nVal":3}]})",
                         "application/json");
  });
  const Outcome text = Ctl({"type", "list", "--admin", node.endpoint()});
  EXPECT_EQ(text.code, 0);
  EXPECT_NE(text.out.find("carts  siblings  3  sync"), std::string::npos) << text.out;
  const Outcome json = Ctl({"type", "list", "-o", "json", "--admin", node.endpoint()});
  EXPECT_EQ(
      json.out,
      R"({"epoch":7,"types":[{"name":"carts","policy":"siblings","durability":"sync","nVal":3,"nNext":0,"nWanted":0}]})"
      "\n");
}

TEST(Dynamoctl, ATypeCanHoldCountersOrSets) {
  ScriptedNode node;
  std::string body;
  node.server.Put(R"(/operations/.*)", [&](const httplib::Request& request, httplib::Response& response) {
    body = request.body;
    response.set_content(R"({"id":"x","type":"create-bucket-type","state":"done","message":"m","epoch":8})",
                         "application/json");
  });
  node.server.Get("/topology", [](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"epoch":7,"types":[{"name":"carts","policy":"siblings","durability":"sync","nVal":3},)"
                         R"({"name":"likes","policy":"siblings","durability":"sync","nVal":3,"datatype":"counter"}]})",
                         "application/json");
  });
  EXPECT_EQ(Ctl({"type", "create", "likes", "--datatype", "counter", "--admin", node.endpoint()}).code, 0);
  EXPECT_NE(body.find(R"("datatype":"counter")"), std::string::npos) << body;
  EXPECT_EQ(Ctl({"type", "create", "carts", "--admin", node.endpoint()}).code, 0);
  EXPECT_EQ(body.find("datatype"), std::string::npos) << body;
  EXPECT_EQ(Ctl({"type", "create", "likes", "--datatype", "map", "--admin", node.endpoint()}).code, 2);
  EXPECT_EQ(Ctl({"type", "list", "--admin", node.endpoint()}).out,
            "NAME   POLICY    N  DURABILITY  DATATYPE\n"
            "carts  siblings  3  sync        -\n"
            "likes  siblings  3  sync        counter\n");
  const Outcome json = Ctl({"type", "list", "-o", "json", "--admin", node.endpoint()});
  EXPECT_NE(json.out.find(R"("nWanted":0,"datatype":"counter"})"), std::string::npos) << json.out;
}

TEST(Dynamoctl, TypeChangeSendsTheNewNAndWaitsForTheEnd) {
  ScriptedNode node;
  std::string body, state = "running";
  node.server.Get("/topology", [&](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"epoch":7,"types":[{"name":"carts","policy":"siblings","nVal":3,"nNext":5}]})",
                         "application/json");
  });
  const auto answer = [&](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"id":"grow","state":")" + std::exchange(state, "done") + R"(","message":"m","epoch":8})",
                         "application/json");
  };
  node.server.Put("/operations/grow", [&](const httplib::Request& request, httplib::Response& response) {
    body = request.body;
    answer(request, response);
  });
  node.server.Get("/operations/grow", answer);
  const Outcome done =
      Ctl({"type", "change", "carts", "--n", "5", "--wait", "--operation-id", "grow", "--admin", node.endpoint()});
  EXPECT_EQ(done.code, 0) << done.err;
  EXPECT_EQ(done.out, "grow done: m\n");
  EXPECT_NE(body.find(R"("name":"carts","nVal":5)"), std::string::npos) << body;
  EXPECT_NE(body.find(R"("epoch":7,"type":"change-bucket-type")"), std::string::npos) << body;
  EXPECT_EQ(Ctl({"type", "change", "carts", "--admin", node.endpoint()}).code, 2);
  const Outcome list = Ctl({"type", "list", "--admin", node.endpoint()});
  EXPECT_NE(list.out.find("3 to 5"), std::string::npos) << list.out;
}

TEST(Dynamoctl, PrintsTheErrorMessageOfTheNode) {
  ScriptedNode node;
  node.server.Put(R"(/operations/.*)", [](const httplib::Request&, httplib::Response& response) {
    response.status = 409;
    response.set_content(R"({"error":"node at 127.0.0.2:1 is not empty","code":"already_exists"})", "application/json");
  });
  const Outcome refused = Ctl({"cluster", "create", "--members", "127.0.0.2:1", "--admin", node.endpoint()});
  EXPECT_EQ(refused.code, 1);
  EXPECT_EQ(refused.err, "dynamoctl: node at 127.0.0.2:1 is not empty\n");
}

TEST(Dynamoctl, RepairWaitsForTheEndAndPrintsProgress) {
  ScriptedNode node;
  std::string body, id;
  node.server.Put(R"(/operations/(.*))", [&](const httplib::Request& request, httplib::Response& response) {
    body = request.body;
    id = request.matches[1].str();
    response.set_content(R"({"id":")" + id + R"(","type":"repair","state":"running","exchanges":4})",
                         "application/json");
  });
  int asked = 0;
  node.server.Get(R"(/operations/(.*))", [&](const httplib::Request& request, httplib::Response& response) {
    EXPECT_EQ(request.matches[1].str(), id);
    const char* state = ++asked < 2 ? "running" : "done";
    response.set_content(R"({"id":")" + id + R"(","type":"repair","exchanges":4,"exchangesDone":)" +
                             std::to_string(2 * asked) + R"(,"leavesDiffering":3,"keysRepaired":17,"state":")" + state +
                             R"("})",
                         "application/json");
  });
  const Outcome waited = Ctl({"repair", "--partition", "5", "--wait", "--admin", node.endpoint()});
  EXPECT_EQ(waited.code, 0) << waited.err;
  EXPECT_NE(body.find(R"("partition":5)"), std::string::npos) << body;
  EXPECT_NE(body.find(R"("type":"repair")"), std::string::npos) << body;
  EXPECT_NE(waited.out.find("running: 2 of 4 exchanges"), std::string::npos) << waited.out;
  EXPECT_NE(waited.out.find("done: 4 of 4 exchanges, 3 leaves differed, 17 keys repaired"), std::string::npos);
  const std::string first = id;
  asked = 0;
  const Outcome json = Ctl({"repair", "--wait", "-o", "json", "--admin", node.endpoint()});
  EXPECT_EQ(json.out.find('\n'), json.out.size() - 1) << json.out;
  EXPECT_NE(json.out.find(R"("keysRepaired":17)"), std::string::npos) << json.out;
  // Each command starts a new repair.
  EXPECT_NE(id, first);
  EXPECT_NE(body.find(R"("partition":-1)"), std::string::npos) << body;
}

TEST(Dynamoctl, AnIncompleteRepairExitsWithAnError) {
  ScriptedNode node;
  node.server.Put(R"(/operations/mine)", [](const httplib::Request&, httplib::Response& response) {
    response.set_content(R"({"id":"mine","type":"repair","state":"done","exchanges":4,"exchangesFailed":2})",
                         "application/json");
  });
  const Outcome part = Ctl({"repair", "--operation-id", "mine", "--wait", "--admin", node.endpoint()});
  EXPECT_EQ(part.code, 1);
  EXPECT_NE(part.err.find("the repair is incomplete"), std::string::npos) << part.err;
  EXPECT_EQ(Ctl({"repair", "--partition", "-3", "--admin", node.endpoint()}).code, 2);
}

TEST(HttpClient, AddsAMissingScheme) {
  EXPECT_EQ(admin::ParseAddress("127.0.0.1:8098")->text(), "http://127.0.0.1:8098");
  EXPECT_EQ(admin::ParseAddress("https://node:8098")->text(), "https://node:8098");
}

TEST(HttpClient, AcceptsAddressesAsCopiedFromABrowser) {
  ScriptedNode node;
  node.server.Get("/members", [](const httplib::Request&, httplib::Response& response) {
    response.set_content("{\"nodeID\":\"1\",\"members\":[{\"name\":\"M\xfcnchen\"}]}", "application/json");
  });
  for (const std::string& address : {node.endpoint(), "http://" + node.endpoint() + "/", node.endpoint() + "/",
                                     "HTTP://" + node.endpoint(), node.endpoint() + " ", node.endpoint() + "\r"}) {
    const Outcome members = Ctl({"members", "--admin", address});
    EXPECT_EQ(members.code, 0) << address << ": " << members.err;
    EXPECT_NE(members.out.find("M\ufffdnchen"), std::string::npos);
  }
  EXPECT_EQ(admin::ParseAddress("[fd00::1]:8091")->text(), "http://[fd00::1]:8091");
  EXPECT_EQ(admin::ParseAddress("HTTPS://node/")->text(), "https://node");
  for (const char* wrong : {"ftp://node:1", "fd00::1:8091", "node:port", "node:1/members"}) {
    EXPECT_EQ(Ctl({"members", "--admin", wrong}).code, 2) << wrong;
    EXPECT_EQ(Ctl({"get", "t/b/k", "--http", wrong}).code, 2) << wrong;
  }
}

TEST(HttpClient, ConnectsToAnIpv6Address) {
  ScriptedNode node;
  node.server.Get("/readyz", [](const httplib::Request&, httplib::Response&) {});
  // 127.0.0.1 as an IPv4-mapped IPv6 address.
  const std::string port = node.endpoint().substr(node.endpoint().find(':'));
  const auto ready = admin::Client(admin::Endpoint("[::ffff:7f00:1]" + port)).IsReady();
  ASSERT_TRUE(ready.has_value()) << ready.error().message;
  EXPECT_TRUE(*ready);
}

TEST(HttpClient, MapsHttpStatusToErrorCodes) {
  EXPECT_EQ(admin::CodeOf(400), Errc::kInvalidArgument);
  EXPECT_EQ(admin::CodeOf(409), Errc::kConflict);
  EXPECT_EQ(admin::CodeOf(414), Errc::kTooLarge);
  EXPECT_EQ(admin::CodeOf(503), Errc::kUnavailable);
  EXPECT_EQ(admin::CodeOf(418), Errc::kInternal);
}

TEST(Multipart, RejectsTruncatedBodies) {
  EXPECT_FALSE(ParseMultipart("", "B").has_value());
  EXPECT_FALSE(ParseMultipart("\r\n--B\r\n\r\na", "B").has_value());
  EXPECT_EQ(ParseMultipart("\r\n--B\r\n\r\na\r\n--B--\r\n", "B").value().at(0).data, "a");
}

TEST(Multipart, ReadsTheBoundaryFromTheContentType) {
  EXPECT_EQ(BoundaryOf("multipart/mixed; boundary=AbC1"), "AbC1");
  EXPECT_EQ(BoundaryOf("text/plain"), "");
}

TEST(ObjectName, KeysCanContainSlashes) {
  EXPECT_EQ(ParseObjectName("t/b/k/1").value().key, "k/1");
  for (const char* bad : {"", "t", "t/b", "t/b/", "/b/k", "t//k"})
    EXPECT_FALSE(ParseObjectName(bad).has_value()) << bad;
}

}  // namespace
}  // namespace dynamo::ctl
