load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "python",
    srcs = [
        "sdk.py",
        "sqs_node.py",
        "//tests/harness:python",
        "//tests/pypi",
    ],
    visibility = ["//tests:__subpackages__"],
)

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "case.py",
        "lossy_proxy.py",
        ":python",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        protocol,
    ],
    data = data + ["//server:holdfast"],
    main = main,
    tags = ["no-tsan"],
) for name, main, protocol, data in [
    ("json_test", "actions_test.py", "json", glob(["actions/*.py"])),
    ("query_test", "actions_test.py", "query", glob(["actions/*.py"])),
    ("celery_test", "celery_test.py", "json", [
        "celery_app.py",
        "sdks/celery_shop.py",
        "sdks/recipes.py",
        "sdks/shop_tasks.py",
        "//docs:reference/sqs.md",
        "//docs:sqs.md",
    ]),
    ("crossings_test", "crossings_test.py", "json", glob(["crossings/*.py"]) + [
        "actions/digests.py",
    ]),
]]

holdfast_python_test(
    name = "aws_test",
    size = "medium",
    srcs = [
        "case.py",
        "sdks/recipes.py",
        ":python",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        "json",
    ],
    data = [
        "crossings/fan_out.py",
        "crossings/other_services.py",
        "crossings/unenforced.py",
        "//docs:reference/sqs.md",
        "//docs:sqs.md",
        "//server:holdfast",
    ],
    main = "aws_test.py",
    tags = ["no-tsan"],
)
