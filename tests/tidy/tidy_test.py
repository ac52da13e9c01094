"""Shows that every rule can fail: each test adds one violation to a clean tree."""

from __future__ import annotations

import subprocess
import tempfile
import unittest
from pathlib import Path

from tidy import violations_of
from tree import Tree, blank_comments_and_literals


def header(body: str = "") -> str:
    return f"#pragma once\n{body}\n"


CLEAN = {
    ".gitignore": "/build/\n",
    "CMakeLists.txt": "add_subdirectory(common)\nadd_subdirectory(node)\n",
    "common/CMakeLists.txt": "add_subdirectory(base)\n",
    "common/base/CMakeLists.txt": "dynamo_layer(base)\n",
    "common/base/bytes.h": header(),
    "common/base/bytes.cc": '#include "common/base/bytes.h"\n',
    "node/CMakeLists.txt": "foreach(layer IN ITEMS core protocol env service adapter)\n",
    **{f"node/{layer}/CMakeLists.txt": f"dynamo_layer({layer})\n" for layer in ("core", "protocol", "env", "service", "adapter")},
    "node/core/ring.h": header('#include "common/base/bytes.h"'),
    "node/core/ring.cc": '#include "node/core/ring.h"\n',
    "node/env/clock.h": header("#include <boost/asio.hpp>"),
    "node/env/clock.cc": '#include "node/env/clock.h"\n',
    "node/service/put.cc": '#include "node/env/clock.h"\n',
    "node/adapter/all.cc": "".join(f'#include "{h}"\n' for h in ("common/base/bytes.h", "node/core/ring.h", "node/env/clock.h")),
}


class TidyTest(unittest.TestCase):
    def found(self, planted: dict[str, str | None]) -> list[str]:
        """The violations in the clean tree with `planted` on top (None removes a file): `path:line: rule`."""
        with tempfile.TemporaryDirectory() as directory:
            root = Path(directory)
            for path, text in (CLEAN | planted).items():
                if text is not None:
                    (root / path).parent.mkdir(parents=True, exist_ok=True)
                    (root / path).write_text(text)
            subprocess.run(["git", "init", "-q", directory], check=True)
            return [f"{v.path}:{v.line}: {v.rule}" for v in violations_of(Tree.of_checkout(root))]

    def assert_one(self, expected: str, planted: dict[str, str | None]) -> None:
        self.assertEqual(self.found(planted), [expected])

    def assert_clean(self, planted: dict[str, str | None]) -> None:
        self.assertEqual(self.found(planted), [])


class KindsOfValue(TidyTest):
    def test_only_the_folder_of_values_may_name_a_kind(self):
        for code in ("bool b = redis::IsHead(x);\n", "bool b = IsCrdt(x);\n", "bool b = type->datatype.has_value();\n"):
            self.assert_one("node/service/quorum/a.cc:1: kind of value", {"node/service/quorum/a.cc": code})
            self.assert_clean({"node/service/values/redis/a.cc": code})


class Layers(TidyTest):
    def test_rejects_a_folder_with_too_many_files(self):
        files = {f"node/adapter/tcp/{number}.cc": "" for number in range(40)}
        self.assert_clean(files)
        self.assert_one("node/adapter/tcp:1: folder", files | {"node/adapter/tcp/40.cc": ""})

    def test_a_clean_tree_has_no_violation(self):
        self.assert_clean({})

    def test_rejects_includes_from_higher_layers(self):
        self.assert_one("node/core/ring.cc:1: include", {"node/core/ring.cc": '#include "node/env/clock.h"\n#include "node/core/ring.h"\n'})
        self.assert_one("node/env/clock.cc:2: include",
                        {"node/env/clock.cc": '#include "node/env/clock.h"\n#include "node/service/put.h"\n',
                         "node/service/put.h": header()})

    def test_adapters_must_not_include_the_service(self):
        self.assert_one("node/adapter/tcp.cc:1: include",
                        {"node/adapter/tcp.cc": '#include "node/service/put.h"\n', "node/service/put.h": header()})

    def test_service_directories_include_only_lower_ones(self):
        def found(directory: str, included: str) -> list[str]:
            return self.found({f"node/service/{directory}/a.cc": f'#include "node/service/{included}/b.h"\n',
                               f"node/service/{included}/b.h": header()})

        self.assertEqual(found("reap", "replica"), [])
        self.assertEqual(found("replica", "reap"), ["node/service/replica/a.cc:1: include"])
        self.assertEqual(found("handoff", "reap"), ["node/service/handoff/a.cc:1: include"])

    def test_the_program_may_include_everything(self):
        self.assert_clean({"node/main.cc": '#include "node/service/put.h"\n', "node/service/put.h": header(),
                           "node/CMakeLists.txt": CLEAN["node/CMakeLists.txt"] + "add_executable(dynamo-node main.cc)\n"})

    def test_requires_includes_from_the_root(self):
        self.assert_one("node/core/ring.cc:1: include", {"node/core/ring.cc": '#include "ring.h"\n'})

    def test_accepts_generated_headers(self):
        self.assert_clean({"node/protocol/peer.proto": "", "node/protocol/CMakeLists.txt": "dynamo_layer(protocol PROTOS peer.proto)\n",
                           "node/service/put.cc": '#include "node/protocol/peer.pb.h"\n'})

    def test_rejects_asio_below_env(self):
        self.assert_one("node/core/ring.cc:1: include", {"node/core/ring.cc": "#include <boost/asio/awaitable.hpp>\n"})
        self.assert_one("node/protocol/frame.cc:1: include", {"node/protocol/frame.cc": "#include <boost/asio.hpp>\n"})

    def test_only_adapters_may_use_rocksdb(self):
        self.assert_one("node/service/put.cc:1: include", {"node/service/put.cc": "#include <rocksdb/db.h>\n"})
        self.assert_clean({"node/adapter/store.cc": "#include <rocksdb/db.h>\n"})

    def test_requires_a_layer_for_each_directory(self):
        self.assert_one("extra/a.cc:1: layer", {"extra/a.cc": "", "CMakeLists.txt": CLEAN["CMakeLists.txt"] + "extra/a.cc"})

    def test_ignores_includes_in_comments(self):
        self.assert_clean({"node/core/ring.cc": '// #include "node/env/clock.h"\n'})


class Awaits(TidyTest):
    def test_finds_an_awaited_conditional(self):
        self.assert_one("node/core/ring.cc:1: awaited conditional", {"node/core/ring.cc": "int f() { x = co_await (a\n ? b() : c()); }\n"})

    def test_accepts_a_conditional_in_the_arguments(self):
        self.assert_clean({"node/core/ring.cc": "int f() { x = co_await (*g)(a ? b : c); }\n"})

    def test_finds_a_loop_over_the_owners_that_awaits(self):
        loop = "for (const NodeId owner : shard_->OwnersOf(partition, n)) {\n  Note(owner);\n  co_await Ask(owner);\n}\n"
        self.assert_one("node/core/ring.cc:1: awaiting loop", {"node/core/ring.cc": loop})

    def test_accepts_a_copy_of_the_owners_and_a_wait_after_the_loop(self):
        copied = "for (const NodeId owner : std::vector(shard_->OwnersOf(partition, n))) co_await Ask(owner);\n"
        ended = "for (const NodeId owner : shard_->OwnersOf(partition, n)) {\n  Note(owner);\n}\nco_await Ask();\n"
        self.assert_clean({"node/core/ring.cc": copied + ended})


class Conditions(TidyTest):
    PATH = "node/service/global/a.cc"

    def test_finds_neighbours_with_the_same_or_the_opposite_condition(self):
        for first, second in (("a", "a"), ("f(a)", "!f(a)"), ("a == b", "a != b"), ("a < b", "a >= b"), ("a && b", "a && b")):
            with self.subTest(second):
                self.assert_one(f"{self.PATH}:2: condition", {self.PATH: f"if ({first}) F();\nif ({second}) G();\n"})

    def test_finds_a_failure_that_is_carried_along(self):
        self.assert_one(f"{self.PATH}:1: condition", {self.PATH: "if (ok) ok = F();\n"})

    def test_accepts_different_conditions(self):
        for first, second in (("a", "b"), ('a == "x"', 'a == "y"'), ("a && b", "!a && b"), ("a < b", "a > b")):
            with self.subTest(second):
                self.assert_clean({self.PATH: f"if ({first}) F();\nif ({second}) G();\n"})


class Banned(TidyTest):
    def assert_banned(self, statement: str):
        self.assert_one("node/core/ring.cc:1: banned call", {"node/core/ring.cc": f"int f() {{ {statement}; }}\n"})

    def test_finds_time_randomness_threads_and_locks(self):
        for statement in (
            "auto t = Clock::now()", "return time(nullptr)", "return std::time(nullptr)", "return clock_gettime(a, b)",
            "std::random_device r", "return rand()", "srand(1)", "std::thread t", "std::jthread t", "std::mutex m",
            "std::scoped_lock l", "std::shared_mutex m", "std::condition_variable c", "std::atomic<int> a", "usleep(1)",
            "sleep_for(d)",
        ):
            with self.subTest(statement):
                self.assert_banned(statement)

    def test_accepts_the_ports(self):
        self.assert_clean({"node/core/ring.cc": "int f() { return clock->Now() + entry.time() + run_time(3) + random.Next(); }\n"})

    def test_ignores_comments_and_strings(self):
        self.assert_clean({"node/core/ring.cc": '// std::mutex\nauto f() { return "std::thread" /* rand() */; }\n'})

    def test_adapters_may_use_threads(self):
        self.assert_clean({"node/adapter/pool.cc": "std::thread t;\n"})

    def test_finds_searches_in_messages(self):
        for search in ('error.message.find("x")', 'message.starts_with("x")', "error->message.contains(kX)", 'code.message().ends_with("x")'):
            with self.subTest(search):
                self.assert_one("node/adapter/pool.cc:1: message text", {"node/adapter/pool.cc": f"auto f() {{ return {search}; }}\n"})

    def test_accepts_a_search_for_one_character_and_the_shared_phrases(self):
        self.assert_clean({"node/adapter/pool.cc": "auto f() { return message.find(':'); }\n"})
        self.assert_clean({
            "common/base/error_phrases.h": header("inline bool f() { return message.contains(kX); }"),
            "node/adapter/pool.cc": '#include "common/base/error_phrases.h"\n'})

    def test_unordered_containers_need_a_mark(self):
        self.assert_one("node/service/put.cc:2: unordered", {"node/service/put.cc": "#include <unordered_map>\nstd::unordered_map<int, int> m;\n"})
        self.assert_clean({"node/service/put.cc": "std::unordered_map<int, int> m;  // tidy: lookup only\n"})

    def test_marked_containers_must_not_be_iterated(self):
        declaration = "std::unordered_map<int, int> m_;  // tidy: lookup only"
        self.assert_one("node/service/put.cc:2: unordered", {
            "node/service/put.h": header(declaration),
            "node/service/put.cc": '#include "node/service/put.h"\nvoid f() { for (auto& [k, v] : m_) g(k); }\n'})
        self.assert_one("node/service/put.cc:2: unordered", {"node/service/put.cc": declaration + "\nauto f() { return m_.begin(); }\n"})
        self.assert_clean({"node/service/put.cc": declaration + "\nauto f() { return m_.find(1); }\n"})


class Dropped(TidyTest):
    DECLARATIONS = "Async<Status> Save(int a);\nAsync<> Sleep(int a);\n"

    def found_in(self, body: str) -> list[str]:
        return self.found({"node/service/put.cc": f"{self.DECLARATIONS}Async<> F() {{\n  {body}\n}}\n"})

    def test_finds_results_dropped_after_co_await(self):
        for body in ("co_await Save(1);", "co_await store_->Save(G(1));", "co_await Store::Save(1);", "if (a) co_await Save(1);"):
            with self.subTest(body):
                self.assertEqual(self.found_in(body), ["node/service/put.cc:4: dropped result"])

    def test_accepts_used_and_voided_results(self):
        for body in ("auto a = co_await Save(1);", "co_return co_await Save(1);", "co_await Sleep(1);", "auto a =\n      co_await Save(1);",
                     "(void)co_await Save(1);", "if (!co_await Save(1)) G();", "a = (co_await Save(1)).error();", "G(co_await Save(1));"):
            with self.subTest(body):
                self.assertEqual(self.found_in(body), [])


class Reach(TidyTest):
    def test_finds_sources_that_are_not_built(self):
        self.assert_one("tests/lost/a.cc:1: dead file", {"tests/lost/a.cc": ""})

    def test_finds_headers_that_are_not_included(self):
        self.assert_one("node/core/lost.h:1: dead file", {"node/core/lost.h": header()})

    def test_accepts_sources_mentioned_in_a_list(self):
        self.assert_clean({"tests/fuzz/http.cc": "", "tests/fuzz/CMakeLists.txt": "foreach(target IN ITEMS http context)\n",
                           "CMakeLists.txt": CLEAN["CMakeLists.txt"] + "add_subdirectory(tests/fuzz)\n"})

    def test_finds_directories_that_are_not_added(self):
        self.assert_one("node/api/CMakeLists.txt:1: dead file", {"node/api/CMakeLists.txt": "dynamo_layer(api)\n"})
        self.assert_one("common/base/CMakeLists.txt:1: dead file", {"common/CMakeLists.txt": "# add_subdirectory(base)\n"})

    def test_finds_protos_that_are_not_generated(self):
        self.assert_one("node/protocol/peer.proto:1: dead file", {"node/protocol/peer.proto": ""})


class Overloads(TidyTest):
    def test_finds_local_functions_that_take_the_same_arguments(self):
        local = "namespace dynamo {\nnamespace {\nint Size(%s text) { return 0; }\n}  // namespace\n}\n"
        both = {"node/core/ring.cc": '#include "node/core/ring.h"\n' + local % "const char*", "node/service/put.cc": local % "const Key&"}
        self.assert_clean(both)
        both["node/service/put.cc"] = local % "std::string_view"
        self.assert_one("node/service/put.cc:3: overload", both)


class Definitions(TidyTest):
    TYPE = "namespace dynamo {\nclass Shard {\n  int a = 0;\n};\n}  // namespace dynamo\n"

    def test_finds_two_types_of_one_name(self):
        planted = {"node/core/ring.cc": '#include "node/core/ring.h"\n' + self.TYPE, "node/service/put.cc": self.TYPE}
        self.assert_one("node/service/put.cc:2: one definition", planted)
        planted["node/service/put.cc"] = "namespace dynamo {\nenum class Shard : int { kA };\n}\n"
        self.assert_one("node/service/put.cc:2: one definition", planted)

    def test_nested_types_have_qualified_names(self):
        nested = "namespace dynamo {\ntemplate <class T>\nstruct %s : Base<T> {\n public:\n  struct State { int a; };\n};\n}\n"
        both = {"node/core/ring.cc": '#include "node/core/ring.h"\n' + nested % "Ring", "node/service/put.cc": nested % "Put"}
        self.assert_clean(both)
        both["node/adapter/all.cc"] = CLEAN["node/adapter/all.cc"] + "struct dynamo::Put::State { int b; };\n"
        self.assert_one("node/service/put.cc:5: one definition", both)

    def test_local_types_may_share_a_name(self):
        unnamed = "namespace dynamo {\nnamespace {\nclass Shard {};\n}\nvoid f() {\n  struct Local { int a; };\n}\nclass Only;\n}\n"
        self.assert_clean({"node/core/ring.cc": '#include "node/core/ring.h"\n' + unnamed, "node/service/put.cc": unnamed})


class Hygiene(TidyTest):
    def test_finds_unfinished_work(self):
        self.assert_one("a.md:1: unfinished", {"a.md": "TO" "DO: later\n"})
        self.assert_one("node/core/ring.cc:1: unfinished", {"node/core/ring.cc": "// FIX" "ME\n"})

    def test_finds_skipped_tests(self):
        self.assert_one("node/core/ring.cc:1: skipped test", {"node/core/ring.cc": "TEST(A, DIS" "ABLED_B) {}\n"})
        self.assert_one("node/core/ring.cc:1: skipped test", {"node/core/ring.cc": "void f() { GTEST_" "SKIP(); }\n"})

    def test_finds_paths_of_one_machine(self):
        self.assert_one("run:2: machine path", {"run": "#!/bin/sh\ncd /wo" "rk/main\n"})
        self.assert_one("a.md:1: machine path", {"a.md": "see /ho" "me/me\n"})
        self.assert_clean({"a.md": "see frame/wo" "rk/x\n"})

    def test_finds_headers_without_guard(self):
        self.assert_one("common/base/bytes.h:1: header guard", {"common/base/bytes.h": "#include <vector>\n"})

    def test_skips_files_ignored_by_git(self):
        self.assert_clean({"build/dev/a.cc": "// TO" "DO\n"})


class Pages(TidyTest):
    PAGE = "docs" "/b.md"

    def test_finds_dead_links(self):
        self.assert_one("a.md:1: dead link", {"a.md": "[b](b.md)\n"})
        self.assert_one("a.md:1: dead link", {"a.md": f"[b]({self.PAGE}#two)\n", self.PAGE: "# One\n```\n# Two\n```\n"})
        self.assert_one("a.md:2: dead link", {"a.md": "# One\n[b](#b)\n"})
        self.assert_clean({"a.md": f"[b]({self.PAGE}#one--w---1), [node](node)\n", self.PAGE: "# One & W - 1\n[a](../a.md)\n"})

    def test_finds_mentions_of_missing_files(self):
        self.assert_one("node/core/ring.cc:2: dead link", {"node/core/ring.cc": f'#include "node/core/ring.h"\n// See {self.PAGE}.\n'})
        self.assert_one("a.md:1: dead link", {"a.md": "`node/core/ring.h`, `node/core/`, `node/core/rings.h`\n"})


class Blanking(unittest.TestCase):
    def test_blanks_comments_and_literals(self):
        self.assertEqual(blank_comments_and_literals('a = "x//y"; // z'), 'a = "    ";     ')
        self.assertEqual(blank_comments_and_literals("f('\"', 1'000'000, '}');"), "f(' ', 1'000'000, ' ');")
        self.assertEqual(blank_comments_and_literals('R"({)" {'), 'R"({)" {'.replace('R"({)"', "      "))
        self.assertEqual(blank_comments_and_literals("a /* {\n} */ b"), "a     \n     b")


if __name__ == "__main__":
    unittest.main()
