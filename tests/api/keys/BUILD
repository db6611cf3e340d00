load("//tools/build:package.bzl", "holdfast_package")

package(default_testonly = True)

# This test joins a service to a real machine, which the service's own package may not include.
holdfast_package(
    deps = [
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//server/api",
        "//server/engine/testing:fake_engine",
        "//server/services/jobs",
        "@absl",
    ],
)
