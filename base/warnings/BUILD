load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

exports_files(["table.toml"])

holdfast_package(unit = "log")
