load(":python.bzl", "holdfast_python_test")
load(":server_test.bzl", "tested_server")
load(":tiers.bzl", "LONG_TESTS", "MORE_TESTS")

package(default_visibility = ["//visibility:public"])

# The functions of Abseil that tsan_absl.cc wraps.
_WRAPPED = [
    "_ZN4absl7debian312Notification6NotifyEv",
    "_ZN4absl7debian313base_internal12SpinLockWaitEPSt6atomicIjEiPKNS1_22SpinLockWaitTransitionENS1_14SchedulingModeE",
    "_ZN4absl7debian315BlockingCounter14DecrementCountEv",
    "_ZN4absl7debian315BlockingCounter4WaitEv",
    "_ZN4absl7debian35Mutex10ReaderLockEv",
    "_ZN4absl7debian35Mutex12ReaderUnlockEv",
    "_ZN4absl7debian35Mutex13ReaderTryLockEv",
    "_ZN4absl7debian35Mutex14ReaderLockWhenERKNS0_9ConditionE",
    "_ZN4absl7debian35Mutex16AwaitWithTimeoutERKNS0_9ConditionENS0_8DurationE",
    "_ZN4absl7debian35Mutex17AwaitWithDeadlineERKNS0_9ConditionENS0_4TimeE",
    "_ZN4absl7debian35Mutex19LockWhenWithTimeoutERKNS0_9ConditionENS0_8DurationE",
    "_ZN4absl7debian35Mutex20LockWhenWithDeadlineERKNS0_9ConditionENS0_4TimeE",
    "_ZN4absl7debian35Mutex25ReaderLockWhenWithTimeoutERKNS0_9ConditionENS0_8DurationE",
    "_ZN4absl7debian35Mutex26ReaderLockWhenWithDeadlineERKNS0_9ConditionENS0_4TimeE",
    "_ZN4absl7debian35Mutex4LockEv",
    "_ZN4absl7debian35Mutex5AwaitERKNS0_9ConditionE",
    "_ZN4absl7debian35Mutex6UnlockEv",
    "_ZN4absl7debian35Mutex7TryLockEv",
    "_ZN4absl7debian35Mutex8LockWhenERKNS0_9ConditionE",
    "_ZN4absl7debian37CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE",
    "_ZN4absl7debian37CondVar16WaitWithDeadlineEPNS0_5MutexENS0_4TimeE",
    "_ZN4absl7debian37CondVar4WaitEPNS0_5MutexE",
    "_ZNK4absl7debian312Notification19WaitForNotificationEv",
    "_ZNK4absl7debian312Notification30WaitForNotificationWithTimeoutENS0_8DurationE",
    "_ZNK4absl7debian312Notification31WaitForNotificationWithDeadlineENS0_4TimeE",
]

# Linked into everything under --config=tsan (see .bazelrc).
cc_library(
    name = "tsan_runtime",
    srcs = [
        "tsan_absl.cc",
        "tsan_ignore.h",
        "tsan_quiet.cc",
        "//third_party/tsan:libstdcxx",
    ],
    copts = [
        "-fno-builtin",
        "-fsized-deallocation",
    ],
    linkopts = ["-Wl,--wrap=" + function for function in _WRAPPED + [
        "grpc_call_arena_alloc",
        "grpc_call_start_batch",
        "grpc_completion_queue_next",
        "grpc_completion_queue_pluck",
    ]],
    tags = ["manual"],
    deps = [
        "@absl//:synchronization",
        "@grpc//:grpc++",
    ],
    alwayslink = True,
)

# On under --config=tsan.
config_setting(
    name = "tsan",
    define_values = {"tsan": "on"},
)

# On in every named configuration: see joined.bzl.
config_setting(
    name = "joined",
    define_values = {"joined": "on"},
)

# On under --config=opt: see release.bzl.
config_setting(
    name = "release",
    define_values = {"release": "on"},
)

# On under --config=given_server: see server_test.bzl.
config_setting(
    name = "given_server",
    define_values = {"given_server": "on"},
)

config_setting(
    name = "given_commands",
    define_values = {"given_server": "commands"},
)

tested_server(
    name = "tested_server",
    testonly = True,
    data = select({
        ":given_commands": ["@given_server//:holdfast"],
        "//conditions:default": [],
    }),
    program = select({
        ":given_commands": "//tests/harness:serve",
        ":given_server": "@given_server//:holdfast",
        "//conditions:default": "//server:holdfast",
    }),
    tags = ["manual"],
)

# On under --config=fuzz.
config_setting(
    name = "fuzz",
    define_values = {"fuzz": "on"},
)

# What holdfast_fuzz_test links: main() over a corpus, or libFuzzer's.
cc_library(
    name = "fuzz_corpus_main",
    srcs = ["fuzz_corpus_main.cc"],
)

cc_library(
    name = "libfuzzer",
    linkopts = ["-fsanitize=fuzzer"],
)

# Fails to build if a list names a test that does not exist.
filegroup(
    name = "tiers",
    testonly = True,
    srcs = MORE_TESTS + [test for tests in LONG_TESTS.values() for test in tests],
)

exports_files([
    "join_sources.py",
    "json_value.py",
    "python_main.py",
    "python_test.sh",
    "release_binary",
    "run_program.sh",
    "system",
])

[holdfast_python_test(
    name = name + "_test",
    size = "small",
    srcs = [name + ".py"],
    main = name + "_test.py",
) for name in [
    "build_cache",
    "changed",
    "count_results",
    "join_sources",
    "json_value",
]]

holdfast_python_test(
    name = "toolchain_options_test",
    size = "small",
    srcs = ["toolchain_options.py"],
    data = [
        "bin/bazel",
        "system",
    ],
    main = "toolchain_options_test.py",
)

holdfast_python_test(
    name = "sysroot_test",
    size = "small",
    srcs = [
        "build_cache.py",
        "sysroot.py",
    ],
    main = "sysroot_test.py",
)
