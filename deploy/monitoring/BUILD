filegroup(
    name = "monitoring",
    srcs = [
        "alerts.yml",
        "alerts_test.yml",
        "backup_alerts_test.yml",
        "dashboard.json",
    ],
    visibility = ["//visibility:public"],
)
