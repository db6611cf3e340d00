filegroup(
    name = "files",
    srcs = glob(["*.py"]),
    visibility = ["//tests/compat/package:__pkg__"],
)
