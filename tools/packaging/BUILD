filegroup(
    name = "files",
    srcs = glob(["*.py"]),
    visibility = [
        "//tests/api/cli:__pkg__",
        "//tests/clients:__pkg__",
        "//tests/compat/package:__pkg__",
        "//tests/docs:__pkg__",
    ],
)
