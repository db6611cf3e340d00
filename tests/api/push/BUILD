load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["receiver.py"])

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "push_node.py",
        "raw_receiver.py",
        "receiver.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = data + ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name, data in {
    "backlog_test": [],
    "crossings_test": [],
    "curl_test": ["generated_responses.py"],
    "faults_test": [],
    "names_test": [],
    "options_test": [],
    "outbound_test": [],
    "pace_test": [],
    "push_test": [
        "//docs:push.md",
        "//docs:reference/push.md",
        "//tests/pypi",
    ],
    "responses_test": [],
    "secrets_test": [],
    "send_back_test": [],
    "tls_proxy_test": [],
    "topics_test": [],
}.items()]
