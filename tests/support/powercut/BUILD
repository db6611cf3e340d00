package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

# Preloaded into the process under test. Never instrumented, so that it goes under any binary.
cc_binary(
    name = "libpowercut.so",
    srcs = [
        "format.h",
        "interpose.cc",
        "journal.cc",
        "journal.h",
        "real.h",
        "tracker.cc",
        "tracker.h",
        "tracker_names.cc",
        "undo_log.cc",
        "undo_log.h",
    ],
    copts = [
        "-O2",
        "-fPIC",
        "-fvisibility=hidden",
        "-fno-sanitize=all",
    ],
    linkopts = [
        "-Wl,--exclude-libs,ALL",
        "-fno-sanitize=all",
        "-ldl",
    ],
    linkshared = True,
)

cc_library(
    name = "restore",
    srcs = [
        "file_restore.cc",
        "file_restore.h",
        "format.h",
        "restore.cc",
    ],
    hdrs = ["restore.h"],
    deps = [
        "//base",
        "//base:pure",
        "@absl",
    ],
)

cc_binary(
    name = "powercut_restore",
    srcs = ["restore_main.cc"],
    deps = [":restore"],
)

# What the tests run under the library.
cc_binary(
    name = "writer",
    srcs = ["writer.cc"],
)

cc_test(
    name = "powercut_test",
    size = "medium",
    srcs = ["powercut_test.cc"],
    data = [
        ":libpowercut.so",
        ":writer",
    ],
    deps = [
        ":restore",
        "@absl",
        "@gtest//:gtest_main",
    ],
)

cc_binary(
    name = "rocksdb_writer",
    srcs = ["rocksdb_writer.cc"],
    deps = [
        "//base:pure",
        "@rocksdb",
    ],
)

cc_test(
    name = "rocksdb_test",
    size = "medium",
    srcs = ["rocksdb_test.cc"],
    data = [
        ":libpowercut.so",
        ":rocksdb_writer",
    ],
    deps = [
        ":restore",
        "//base:pure",
        "//tests/support",
        "@absl",
        "@gtest//:gtest_main",
    ],
)

# Also preloaded: disks and links that fail on request.
cc_binary(
    name = "libfaults.so",
    srcs = ["faults.cc"],
    copts = [
        "-O2",
        "-fno-sanitize=all",
    ],
    linkopts = ["-fno-sanitize=all"],
    linkshared = True,
)
