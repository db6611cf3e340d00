filegroup(
    name = "files",
    srcs = glob(["*.py"]),
    visibility = [
        "//tests/api/cli:__pkg__",
        "//tests/docs:__pkg__",
    ],
)
