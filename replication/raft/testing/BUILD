load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    optimize = True,
    spare_units = 2,
    test_options = {
        # The binary lists the scripts when it starts.
        "*": {"data": ["//replication/raft:testdata"]},
        "mutant_test": {
            "target_compatible_with": select({
                "//base:mutants": [],
                "//conditions:default": ["//base:only_with_mutants"],
            }),
        },
    },
    deps = [
        "//base:pure",
        "//replication/raft",
    ],
)

cc_binary(
    name = "script_runner",
    srcs = ["script_runner_main.cc"],
    deps = [
        ":testing",
        "//base/testing:choose_mutant",
        "@cli11",
    ],
)
