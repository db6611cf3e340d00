package(default_visibility = ["//visibility:public"])

# gcc 12 takes a moved absl::InlinedVector for one that was never made.
COPTS = ["-Wno-maybe-uninitialized"]

cc_library(
    name = "machine_driver",
    testonly = True,
    srcs = [
        "command_text.cc",
        "machine_driver.cc",
        "memory_cold_store.cc",
        "text.cc",
    ],
    hdrs = [
        "machine_driver.h",
        "memory_cold_store.h",
        "text.h",
    ],
    copts = COPTS,
    deps = [
        "//base:pure",
        "//queue",
    ],
)

cc_library(
    name = "oracle",
    testonly = True,
    srcs = [
        "comparison.cc",
        "oracle.cc",
        "oracle_features.cc",
        "oracle_requests.cc",
        "oracle_time.cc",
        "random_commands.cc",
    ],
    hdrs = [
        "comparison.h",
        "oracle.h",
        "random_commands.h",
    ],
    copts = COPTS,
    deps = [
        ":machine_driver",
        "//base:pure",
        "//queue",
    ],
)
