load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    exclude = [
        "choose_mutant.*",
        "wall_clock.*",
    ],
    optimize = True,
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "@absl",
    ],
)

# Linked whole: it stands in for functions of the C library.
holdfast_library(
    name = "wall_clock",
    srcs = ["wall_clock.cc"],
    hdrs = ["wall_clock.h"],
    alwayslink = True,
    optimize = True,
    deps = ["//base:pure"],
)

# Apart from the package's library, which would link the monotonic waits into every test.
holdfast_library(
    name = "choose_mutant",
    srcs = ["choose_mutant.cc"],
    hdrs = ["choose_mutant.h"],
    deps = ["//base:pure"],
)

cc_library(
    name = "test_main",
    testonly = True,
    srcs = ["test_main.cc"],
    deps = [
        ":choose_mutant",
        "@gtest",
    ],
)
