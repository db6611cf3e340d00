load("//proto:holdfast_proto.bzl", "holdfast_proto_library")

package(default_visibility = ["//visibility:public"])

filegroup(
    name = "sources",
    srcs = ["basic.proto"],
)

holdfast_proto_library(
    name = "basic",
    srcs = ["basic.proto"],
    grpc = True,
    root = "proto",
    unit = "proto",
)

# The file's text for `holdfast proto`, and its descriptor with comments for reflection.
genrule(
    name = "embed",
    srcs = ["basic.proto"],
    outs = ["basic_text.h"],
    cmd = """{
      echo '#pragma once'
      echo 'namespace holdfast {'
      printf 'inline constexpr char kBasicProtoText[] = R"proto('
      cat $<
      echo ')proto";'
      echo 'inline constexpr unsigned char kBasicProtoDescriptors[] = {'
      /usr/bin/protoc -I $$(dirname $<) --include_source_info -o $@.set $<
      od -An -v -tu1 $@.set | sed 's/[0-9]\\+/&,/g'
      echo '};'
      echo '}'
    } >$@""",
)

cc_library(
    name = "text",
    hdrs = ["basic_text.h"],
)
