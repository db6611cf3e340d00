"""Each lint rule catches what it is for, and lets pass what is right."""

import unittest

from tools.lint import atomics
from tools.lint import classes
from tools.lint import clocks
from tools.lint import cpp
from tools.lint import destructive
from tools.lint import exempt
from tools.lint import format as formatting
from tools.lint import history
from tools.lint import includes
from tools.lint import macros
from tools.lint import mentions
from tools.lint import names
from tools.lint import probes
from tools.lint import readmes
from tools.lint import returns
from tools.lint import sizes
from tools.lint import tree as trees
from tools.lint import words

BASE_BUILD = '''cc_library(
    name = "pure",
    hdrs = [
        "types.h",
    ],
)
'''


class RuleTest(unittest.TestCase):
    def assert_clean(self, rule, files):
        self.assertEqual(rule.check(trees.Tree(files)), [])

    def assert_caught(self, rule, files, *expected):
        """Exactly one violation for each expected text, in order."""
        problems = rule.check(trees.Tree(files))
        self.assertEqual(len(problems), len(expected), problems)
        for problem, text in zip(problems, expected):
            self.assertIn(text, problem)


class Destructive(RuleTest):
    def test_each_row_needs_a_test_that_exists(self):
        tests = {"tests/a.py": "def test_a(self):\n", "tests/b.cc": "TEST_F(Suite, RuleB) {\n"}
        row = '| `purge` | [test](../tests/a.py "test_a"), [test](../tests/b.cc "RuleB") |'
        self.assert_clean(destructive, tests | {destructive.PAGE: row})
        for page, problem in [(row.replace("test_a", "test"), "tests/a.py has no test test"),
                              (row.replace("b.cc", "c.cc"), "tests/c.cc has no test RuleB"),
                              ("| `purge` | none |", "names no test"), ("prose", "no row")]:
            self.assert_caught(destructive, tests | {destructive.PAGE: page}, problem)


class Format(RuleTest):
    def test_only_formatted_code_passes(self):
        style = "BasedOnStyle: Google\n"
        self.assert_clean(formatting, {".clang-format": style, "base/a.cc": "int a = 1;\n"})
        self.assert_caught(formatting, {".clang-format": style, "base/a.cc": "int a=1;\n"},
                           "base/a.cc:1: not formatted")

    def test_a_formatter_that_fails_is_reported(self):
        self.assert_caught(formatting, {".clang-format": "Language: Klingon\n",
                                        "base/a.cc": "int a = 1;\n"}, "clang-format failed")


class Classes(RuleTest):
    @staticmethod
    def header(public, hidden=0, head="class All"):
        def methods(name, count):
            return "".join(f"  void {name}{i}();\n  void {name}{i}(int);\n" for i in range(count))
        return (f"namespace holdfast {{\n{head} {{\n"
                + (" public:\n" if head.startswith("class") else "") + methods("Do", public)
                + " protected:\n" + methods("Hook", hidden) + " private:\n"
                + methods("Step", hidden) + "  int size_;\n};\n}\n")

    def test_too_many_public_methods_are_caught(self):
        for head in ("class All", "struct All"):
            self.assert_caught(classes, {"base/all.h": self.header(31, head=head)},
                               "All: 31 public methods; at most 30")
        self.assert_clean(classes, {"base/all.h": self.header(30), "tests/all.h": self.header(31)})

    def test_other_methods_do_not_count(self):
        steps = "".join(f"void All::Step{i}() {{}}\n" for i in range(40))
        self.assert_clean(classes, {"base/all.h": self.header(30, hidden=40),
                                    "base/all.cc": f"namespace holdfast {{\n{steps}}}\n"})

    def test_a_class_with_a_higher_limit_cannot_grow(self):
        self.assert_clean(classes, {"queue/machine.h": self.header(35, head="class Machine")})
        self.assert_caught(classes, {"queue/machine.h": self.header(36, head="class Machine")},
                           "Machine: 36 public methods; at most 35")


class Returns(RuleTest):
    def test_a_frontend_that_gives_jobs_back_by_itself_is_caught(self):
        for code in ("Execute(ReturnUndeliveredCommand{.leases = leases});",
                     "ReturnUndeliveredCommand command;",
                     "body.emplace<ReturnUndeliveredCommand>();",
                     "engine->Execute(ReturnCommand(grants), done, kNoClient);"):
            self.assert_caught(returns, {"server/frontend/a.cc": code}, "a.cc:1: gives jobs back")
            self.assert_clean(returns, {"server/frontend/a_test.cc": code,
                                        "server/engine/hand_out.cc": code})

    def test_code_may_look_at_the_command(self):
        self.assert_clean(returns, {"server/auth/a.cc": (
            "// A ReturnUndeliveredCommand follows.\n"
            "if (std::holds_alternative<ReturnUndeliveredCommand>(body)) return;\n"
            "void Count(const ReturnUndeliveredCommand& command);\n")})


class Exempt(RuleTest):
    def test_only_files_that_exist_are_exempt_from_clang_tidy(self):
        files = {"tools/lint/clang_tidy_exempt.txt": "# Old files.\n\nbase/a.cc\n"}
        self.assert_clean(exempt, files | {"base/a.cc": ""})
        self.assert_caught(exempt, files, "no such file: base/a.cc")


class Includes(RuleTest):
    def caught(self, path, header, expected):
        self.assert_caught(includes, {"base/BUILD": BASE_BUILD, path: f"#include {header}\n"},
                           expected)

    def clean(self, path, *headers):
        text = "".join(f"#include {header}\n" for header in headers)
        self.assert_clean(includes, {"base/BUILD": BASE_BUILD, path: text})

    def test_the_pure_core_includes_no_clock_thread_lock_file_or_library(self):
        for header in ("<chrono>", "<thread>", "<mutex>", "<fstream>", "<random>", "<atomic>",
                       "<grpcpp/grpcpp.h>", '"absl/synchronization/mutex.h"', "<unistd.h>",
                       "<rocksdb/db.h>", '"absl/time/time.h"', "<iostream>", "<sys/time.h>"):
            self.caught("queue/machine.cc", header, "pure core")
            self.caught("replication/raft/core.cc", header, "pure core")

    def test_the_pure_core_includes_values_containers_and_pure_headers(self):
        self.clean("queue/machine.cc", "<vector>", "<cstdint>", '"absl/container/btree_map.h"',
                   '"base/types.h"', '"queue/job.h"')
        self.clean("queue/script_test.cc", "<fstream>", '"gtest/gtest.h"')

    def test_the_pure_core_does_not_include_the_impure_half_of_base(self):
        self.caught("queue/machine.cc", '"base/clock.h"', "queue/ may not")
        self.caught("queue/machine_test.cc", '"base/clock.h"', "queue/ may not")

    def test_every_arrow_that_is_not_drawn_is_caught(self):
        for path, header in (
                ("base/types.h", "queue/job.h"),
                ("queue/machine.cc", "storage/log_store.h"),
                ("storage/log_store.cc", "queue/job.h"),
                ("storage/log_store.cc", "proto/holdfast/v1/job.pb.h"),
                ("replication/node/loop.cc", "queue/job.h"),
                ("replication/raft/core.cc", "storage/log_store.h"),
                ("server/engine/shard/shard.cc", "proto/holdfast/v1/job.pb.h"),
                ("server/engine/codec/row_codec.cc", "storage/log_store.h"),
                ("server/services/jobs/service.cc", "storage/log_store.h"),
                ("server/services/jobs/service.cc", "server/engine/codec/row_codec.h"),
                ("client/client.cc", "server/engine/engine.h"),
                ("client/client.cc", "queue/job.h"),
        ):
            self.caught(path, f'"{header}"', "may not include it")

    def test_frontends_do_not_include_one_another_or_the_machine(self):
        self.caught("server/frontend/json/json_api.cc", '"server/frontend/grpc/grpc_server.h"',
                    "may not")
        self.caught("server/services/jobs/service.cc", '"queue/machine.h"', "vocabulary")
        self.clean("server/services/jobs/service.cc", '"server/api/outcome_table.h"',
                   '"server/services/jobs/service.h"', '"queue/model/outcome.h"',
                   '"server/engine/engine.h"', '"proto/holdfast/v1/job.pb.h"')

    def test_no_folder_includes_one_above_it(self):
        for parent, layers in includes.LAYERS.items():
            for place, upper in enumerate(layers):
                for lower in layers[place + 1:]:
                    # A service needs a place in its own order as well.
                    inner = {"services": "services/why"}.get(lower, lower)
                    self.caught(f"{parent}/{inner}/a_test.cc", f'"{parent}/{upper}/b.h"',
                                "it is above")

    def test_the_services_cannot_form_a_cycle(self):
        self.clean("server/services/manage/manager.cc", '"server/services/push/pusher.h"')
        self.caught("server/services/push/rpc/a.cc", '"server/services/jobs/b.h"', "it is above")
        self.caught("server/services/jobs/a.cc", '"server/services/manage/b.h"', "it is above")

    def test_a_new_folder_needs_a_place_among_the_layers(self):
        for path in ("server/push/a.cc", "server/services/mail/a.cc", "server/services/a.cc",
                     "cli/mail/a.cc"):
            self.caught(path, "<vector>", "not in a folder that LAYERS lists")

    def test_test_code_stays_in_tests(self):
        self.caught("server/engine/shard/shard.cc", '"tests/support/cluster.h"', "nothing includes")
        self.caught("server/engine/shard/shard.cc", '"storage/faulty/faulty_file_system.h"',
                    "for tests")
        self.caught("queue/machine.cc", '"queue/testing/oracle.h"', "only tests")
        self.clean("server/engine/shard/shard_test.cc", '"storage/faulty/faulty_file_system.h"')

    def test_an_include_relative_to_the_file_is_caught(self):
        self.assert_caught(includes, {"storage/a.h": "", "storage/a.cc": '#include "a.h"\n'},
                           "from the repository's root")


class Sizes(RuleTest):
    @staticmethod
    def function(lines, head="int F() {"):
        return head + "\n" + "  x();\n" * (lines - 2) + "}\n"

    def test_a_long_function_is_caught_wherever_it_stands(self):
        heads = ("int F() {", "void Shard::Apply(const Command& command) noexcept {",
                 "template <typename T>\nT F(T t) {", "TEST(Lease, IsHeldByOne) {",
                 "Foo::Foo() : a_(1), b_{2} {")
        for head in heads:
            text = self.function(72, head)
            for wrapped in (text, "namespace a {\n" + text + "}\n",
                            "class A : public B {\n public:\n" + text + "};\n",
                            'extern "C" {\n' + text + "}\n"):
                problems = sizes.check(trees.Tree({"queue/a.cc": wrapped}))
                self.assertEqual(len(problems), 1, wrapped[:80])
                self.assertIn("at most 70", problems[0])

    def test_functions_up_to_the_bound_are_clean(self):
        self.assert_clean(sizes, {"queue/a.cc": self.function(70) * 3})

    def test_a_long_namespace_class_or_table_is_no_function(self):
        self.assert_clean(sizes, {
            "queue/a.cc": "namespace a {\n" + "int x;\n" * 100 + "}\n",
            "queue/b.cc": "struct A {\n" + "int x;\n" * 100 + "};\n",
            "queue/c.cc": "const int kTable[] = {\n" + "1,\n" * 100 + "};\n",
        })

    def test_braces_in_comments_and_literals_do_not_count(self):
        text = 'int F() {\n  g("{{{", \'{\', R"({ { )"); // {\n  /* {\n */ return 1\'000;\n}\n'
        self.assertEqual(list(cpp.functions(text * 2)), [(1, 4 + 0 + 1), (6, 10)])

    def test_a_long_file_is_caught(self):
        self.assert_caught(sizes, {"queue/a.cc": "int x;\n" * 801}, "801 lines")
        self.assert_clean(sizes, {"queue/a.cc": "int x;\n" * 800})

    def test_a_long_line_is_caught(self):
        self.assert_caught(sizes, {"queue/a.h": "\n" + "int x; " * 15 + "\n"}, "queue/a.h:2: 105")
        self.assert_clean(sizes, {"queue/a.h": "// " + "https://" + "x" * 100 + "\n"})


class Names(RuleTest):
    GUARDED = "#ifndef HOLDFAST_QUEUE_JOB_H_\n#define HOLDFAST_QUEUE_JOB_H_\n#endif\n"

    def test_names_that_say_nothing_are_caught(self):
        for path in ("base/util.cc", "base/string_utils.cc", "server/common/a.cc", "queue/misc.cc",
                     "queue/test_helpers.cc"):
            self.assertTrue(names.check(trees.Tree({path: ""})), path)

    def test_file_names_are_snake_case(self):
        self.assert_caught(names, {"queue/JobTable.cc": ""}, "snake_case")
        self.assert_caught(names, {"queue/_table.cc": ""}, "snake_case")
        self.assert_clean(names, {"client/__init__.py": "", "client/_calls.py": ""})
        self.assert_clean(names, {"queue/job_table.cc": ""})

    def test_tests_fuzz_targets_and_benchmarks_are_named_so(self):
        self.assert_caught(names, {"queue/a.cc": "TEST(A, B) {}\n"}, "_test")
        self.assert_caught(names, {"queue/a.cc": "BENCHMARK(BM_A);\n"}, "_bench")
        self.assert_caught(
            names,
            {"queue/a.cc": 'extern "C" int LLVMFuzzerTestOneInput(const uint8_t* d, size_t n) {}'},
            "_fuzz")
        self.assert_caught(names, {"queue/a_unittest.cc": ""}, "end in _test")
        self.assert_clean(names, {"queue/a_test.cc": "TEST_F(A, B) {}\n"})

    def test_include_guards_follow_the_path(self):
        self.assert_clean(names, {"queue/job.h": self.GUARDED})
        self.assert_caught(names, {"queue/queue.h": self.GUARDED}, "HOLDFAST_QUEUE_QUEUE_H_")
        self.assert_caught(names, {"queue/job.h": "#pragma once\n"}, "guard must be", "pragma")
        wrong = "#ifndef HOLDFAST_QUEUE_JOB_H_\n#define HOLDFAST_QUEUE_JOBS_H_\n#endif\n"
        self.assert_caught(names, {"queue/job.h": wrong}, "guard must be")


class Words(RuleTest):
    def test_words_of_unfinished_work_are_caught(self):
        for word in ("TO" + "DO", "FIX" + "ME", "place" + "holder", "Not" + " implemented"):
            self.assert_caught(words, {"docs/a.md": f"one\n// {word}: x\n"}, "docs/a.md:2")

    def test_longer_words_are_not_mistaken(self):
        self.assert_clean(words, {"queue/a.cc": "// mktemp XXXXXX, WIPE, HACKNEY\n"})

    def test_tests_that_sleep_or_do_not_run_are_caught(self):
        for text in ("std::this_thread::sleep_" + "for(x);", "u" + "sleep(1);",
                     "absl::Sleep" + "For(x);", "GTEST_" + "SKIP();",
                     "TEST(A, DIS" + "ABLED_B) {}"):
            self.assert_caught(words, {"queue/a_test.cc": text}, "queue/a_test.cc:1")

    def test_a_crash_test_may_draw_the_moment_of_a_kill(self):
        self.assert_clean(words, {"queue/a_test.cc": "u" + "sleep(n);  // Chooses the moment.\n"})

    def test_paths_of_one_machine_are_caught(self):
        for path in ("/wo" + "rk/main", "/ro" + "ot/.cache", "/ho" + "me/me/x"):
            self.assert_caught(words, {"tools/run": f"cd {path}\n"}, "one machine")
        self.assert_clean(words, {"tools/run": "cd net" + "/wo" + "rk/ https://a.b/ho" + "me/x\n"})


class Atomics(RuleTest):
    def test_a_weak_order_must_be_listed(self):
        for text in ("n.load(std::memory_order_relaxed);", "n.load(std::memory_order::acquire);",
                     "if (file.use_count() == 1) Reuse();"):
            files = {"server/ring.cc": text + "\n"}
            self.assert_caught(atomics, files | {atomics.PAGE: "`string`"}, "add `ring`")
            self.assert_clean(atomics, files | {atomics.PAGE: "`ring`"})

    def test_the_default_order_tests_and_comments_are_clean(self):
        self.assert_clean(atomics, {
            atomics.PAGE: "",
            "server/a.cc": "n.load(std::memory_order_seq_cst);  // not memory_order_relaxed\n",
            "server/a_test.cc": "n.load(std::memory_order_relaxed);\n"})


class Clocks(RuleTest):
    def test_the_wall_clock_is_caught(self):
        for text in ("absl::Time begin_ = absl::Now();", "std::chrono::system_clock::now();",
                     "clock_gettime(CLOCK_REALTIME, &now);", "time_t now = std::time(nullptr);"):
            self.assert_caught(clocks, {"server/a.cc": "\n" + text + "\n"}, "server/a.cc:2")

    def test_waits_until_a_time_of_day_are_caught_everywhere(self):
        for wait in ("wake_.WaitWithDeadline(&m, t);", "mutex.AwaitWithDeadline(c, t);",
                     "mutex.LockWhenWithDeadline(c, t);",
                     "done.WaitForNotificationWithDeadline(t);"):
            for path in ("client/a.cc", "server/net/event_loop.cc"):
                self.assert_caught(clocks, {path: wait + "\n"}, "WithTimeout")

    def test_timeouts_reasoned_exceptions_tests_and_comments_are_clean(self):
        self.assert_clean(clocks, {
            "server/a.cc": "wake_.WaitWithTimeout(&m, kPause);  // absl::Now would be wrong\n",
            "server/a_test.cc": "absl::Now();\n",
            "server/net/event_loop.cc": "std::chrono::system_clock::now();\n"})


class Macros(RuleTest):
    def test_a_macro_is_caught(self):
        self.assert_caught(macros, {"queue/a.cc": "#define SQUARE(x) ((x) * (x))\n"}, "SQUARE")

    def test_guards_and_the_vocabulary_are_clean(self):
        self.assert_clean(macros, {"queue/a.h": "#define HOLDFAST_QUEUE_A_H_\n",
                                   "base/check.h": "#define CHECK(x) x\n"})


class Readmes(RuleTest):
    @staticmethod
    def readme(*lines):
        return "\n".join(("# a",) + lines + ("text",) * 10) + "\n"

    def test_a_main_folder_without_a_readme_is_caught(self):
        self.assert_caught(readmes, {"queue/a.cc": ""}, "queue: no README.md")
        self.assert_caught(readmes, {"server/README.md": self.readme(), "server/net/tls/a.cc": ""},
                           "server/net: no README.md")

    def test_deeper_folders_need_none(self):
        self.assert_clean(readmes, {"queue/README.md": self.readme(), "queue/testing/a.cc": "",
                                    "server/README.md": self.readme(), "server/net/tls/a.cc": "",
                                    "server/net/README.md": self.readme(), "third_party/a.bzl": ""})

    def test_a_readme_too_short_or_too_long_is_caught(self):
        self.assert_caught(readmes, {"queue/README.md": "# queue\n"}, "1 lines")
        self.assert_caught(readmes, {"queue/README.md": "# queue\n" * 41}, "41 lines")

    def test_targets_that_do_not_exist_are_caught(self):
        files = {"queue/BUILD": 'cc_test(name = "job_test")\n', "queue/README.md": self.readme()}
        for command in ("bazel test //queue:jab_test", "bazel test //quoue/...",
                        "bazel build //server:holdfast", "bazel run //queue:queue"):
            self.assert_caught(readmes, files | {"README.md": self.readme(f"`{command}`")},
                               "no such target")
            self.assert_caught(readmes, files | {"README.md": self.readme("```", command, "```")},
                               "no such target")
        right = self.readme("`bazel test //queue:job_test //queue/... //...`")
        self.assert_clean(readmes, files | {"README.md": right})
        files["queue/BUILD.bazel"] = files.pop("queue/BUILD")
        self.assert_clean(readmes, files | {"README.md": right})

    def test_files_that_do_not_exist_are_caught(self):
        files = {"tools/run": "", "tools/README.md": self.readme(), "docs/README.md": self.readme(),
                 "docs/api.md": "# api\n", "queue/README.md": self.readme("`job.h`"),
                 "queue/job.h": ""}
        self.assert_clean(readmes, files | {
            "README.md": self.readme("`tools/run --demo`, `queue/job.h`, `queue/`",
                                     "[a](docs/api.md)",
                                     "[b](https://example.org/docs/b.md)")})
        self.assert_clean(readmes, {
            "proto/README.md": self.readme("`job.proto`, `v1/`, `proto/v1/job.pb.h`"),
            "proto/v1/job.proto": ""})
        for text in ("`tools/fun`", "`queue/jab.h`", "`quoue/`", "[a](docs/apo.md)"):
            self.assert_caught(readmes, files | {"README.md": self.readme(text)}, "no such file")
        self.assert_caught(readmes, files | {"docs/api.md": "see `queue/jab.h`\n"}, "docs/api.md")


class Mentions(RuleTest):
    CODE = {
        "queue/machine.h": """
struct Needs { int jobs = 0; };
class Base { public: virtual void Start(); };
class Machine final : public Base {
 public:
  struct Options { int hot_jobs_max = 0; };
  Needs NeedsOf(int command) const;
 private:
  int applied_index_ = 0;
};
""",
        "proto/job.proto": "message JobSpec {\n  // Once in Queue.\n  bytes body = 1;\n}\n",
        "server/settings.cc": 'Size("max-body-bytes"); Run("--dry-run"); absl::DataLossError("x");',
        "docs/adr/0004-flush.md": "",
    }

    def test_names_that_exist_pass(self):
        for name in ("Machine::NeedsOf", "Machine::Options::hot_jobs_max", "Machine::Start()",
                     "JobSpec.body", "NeedsOf(command)", "absl::Status::Whatever", "applied_index",
                     "DataLoss", "--max-body-bytes", "--dry-run", "queue/machine.h",
                     "queue/machine", "docs/adr/0004", "proto/job.pb.h", "--test_env=A=B"):
            for text in (f"`{name}`\n", f"one\n\n    {name}\n", f"```\n{name}\n```\n"):
                self.assert_clean(mentions, self.CODE | {"docs/a.md": text})
            self.assert_clean(mentions, self.CODE | {"queue/a.h": f"// {name}\n"})
        self.assert_clean(mentions, self.CODE | {"docs/a.md": "`HOLDFAST_MAX_BODY_BYTES`\n"})

    def test_names_that_do_not_exist_are_caught(self):
        for name in ("Machine::Needs", "Machine::Options::cold_jobs_max", "Relay::Submit",
                     "JobSpec.text",
                     "Needs(", "JobMachine", "--max-body", "queue/engine.h", "server/queue"):
            self.assert_caught(mentions, self.CODE | {"docs/a.md": f"one\n`{name}`\n"},
                               f"docs/a.md:2: there is no {name}")
            self.assert_caught(mentions, self.CODE | {"queue/a.h": f"\n// As {name}.\n"},
                               f"queue/a.h:2: there is no {name}")
        self.assert_caught(mentions, self.CODE | {"queue/a.h": "// O(max_inflight_jobs)\n"},
                           "max_inflight_jobs")
        self.assert_caught(mentions, self.CODE | {"docs/a.md": "`QUEUE_FULL`\n"}, "QUEUE_FULL")

    def test_prose_code_of_others_and_the_changelog_are_left_alone(self):
        self.assert_clean(mentions, self.CODE | {
            "docs/a.md": "JobMachine of old\n\n```python\nstatus_code = error_details\n```\n",
            "CHANGELOG.md": "- `JobMachine` is gone\n"})


class ProbesTest(unittest.TestCase):
    def test_only_listed_files_inspect_the_runtime(self):
        files = {"client/go/a.go": "runtime.Stack(b, false)", "client/go/b.go": "",
                 "client/go/a_test.go": "runtime.Caller(1)"}
        self.assertEqual(probes.check(trees.Tree(files), {"client/go/a.go": "why"}), [])
        unlisted, stale = probes.check(trees.Tree(files), {"client/go/b.go": "why"})
        self.assertIn("a.go: runtime.Stack( inspects", unlisted)
        self.assertIn("b.go has no probe any more", stale)


class HistoryTest(RuleTest):
    LEVELS = {history.LEVELS_HOME: "inline constexpr FeatureLevel kOldestServedLevel(9);\n"}

    def test_old_versions_and_levels_are_caught_across_lines(self):
        self.assert_caught(history, self.LEVELS | {
            "client/go/README.md": "Since version 0.3, or 0.1.0.\n",
            "docs/push.md": "Pushes.\nWorkers of 0.4.0 need feature level\n9.\n",
            "proto/job.proto": "// Requires feature level\n  // 6.\n",
        }, "README.md:1: 'version 0.3'", "README.md:1: '0.1.0'", "push.md:2: '0.4.0'",
            "push.md:2: 'level 9'", "job.proto:1: 'level 6'")

    def test_current_versions_and_other_numbers_pass(self):
        self.assert_clean(history, self.LEVELS | {
            "docs/push.md": "0.5.0, level 10, 10.0.0.1, 0.0.0.0, tasks==0.4.0 and 0.4 s\n"})

    def test_history_has_its_own_places(self):
        places = ("CHANGELOG.md", "docs/upgrades.md", "docs/adr/0001-a.md", "storage/FORMAT.md")
        self.assert_clean(history, self.LEVELS | dict.fromkeys(places, "0.4.0 has level 8\n"))


if __name__ == "__main__":
    unittest.main()
