load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

# gcc 12 takes a moved absl::InlinedVector for one that was never made.
COPTS = ["-Wno-maybe-uninitialized"]

holdfast_package(
    copts = COPTS,
    optimize = True,
    deps = [
        "//base:pure",
        "//queue",
    ],
)
