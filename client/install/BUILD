load(":library_archive.bzl", "library_archive")

package(default_visibility = ["//visibility:public"])

library_archive(
    name = "library",
    cmake_config = "holdfast-config.cmake",
    library = "//client",
    pkg_config = "holdfast.pc.in",
)
