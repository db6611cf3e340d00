exports_files(glob([
    "*.json",
    "*.md",
    "reference/*.md",
]))

filegroup(
    name = "api",
    srcs = glob(["reference/api/*.md"]),
    visibility = ["//server/frontend/json:__pkg__"],
)

filegroup(
    name = "pages",
    srcs = glob(["*.md"]),
    visibility = ["//tests/docs:__pkg__"],
)
