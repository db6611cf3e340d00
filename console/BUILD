package(default_visibility = ["//visibility:public"])

# What the server embeds.
filegroup(
    name = "web",
    srcs = glob(["web/**/*." + suffix for suffix in [
        "css",
        "html",
        "js",
        "svg",
    ]]),
)

test_suite(
    name = "end_to_end",
    tags = ["manual"],
    tests = ["//tests/console:browser_test"],
)

filegroup(
    name = "sources",
    srcs = ["package.json"] + glob(["web/**"]),
)
