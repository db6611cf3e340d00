load(":library_archive.bzl", "library_archive")

package(default_visibility = ["//visibility:public"])

cc_library(
    name = "client_and_messages",
    deps = [
        "//client",
        "//client/tracing",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/schedule/v1:schedule",
    ],
)

library_archive(
    name = "library",
    cmake_config = "holdfast-config.cmake",
    library = ":client_and_messages",
    pkg_config = "holdfast.pc.in",
)
