package(default_visibility = ["//tests:__subpackages__"])

# All that `npm pack` builds the package from, and the tests.
filegroup(
    name = "sources",
    srcs = glob(
        [
            "*.json",
            "*.md",
            "*.mjs",
            ".prettier*",
            "examples/**",
            "src/**",
            "test/**",
        ],
        exclude = ["src/generated/**"],
    ),
)
