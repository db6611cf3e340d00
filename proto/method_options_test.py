"""The options of methods are read as written, and agree with the requests' fields."""

import glob
import pathlib
import subprocess
import sys
import tempfile
import unittest

from google.protobuf import descriptor_pb2, descriptor_pool

from proto.method_options import Method, OptionsError, parse_methods, read_methods

FILES = glob.glob("proto/holdfast/**/*.proto", recursive=True)


def service(body):
    return f'syntax = "proto3";\npackage a.v1;\nservice S {{\n{body}\n}}\n'


class Parsing(unittest.TestCase):
    def test_options_belong_to_the_method_below_them(self):
        methods = parse_methods(service("""
            // Not like rpc Old(A) returns (B).
            // Options: permission=inspect queue_field=next.queue read_only
            rpc Get(A) returns (B);
            /* rpc Gone(A) returns (B); */
            // Options: permission=any
            rpc Feed ( a.v1.A )
                returns (stream B) {}
            }
            service T {
            // Options: post_only read_only permission=node
            rpc Count(A) returns (B);"""), "a.proto")
        self.assertEqual(methods, [
            Method("a.v1.S", "Get", "A", False, "inspect", "next.queue", {"read_only"}),
            Method("a.v1.S", "Feed", "a.v1.A", True, "any", "", set()),
            Method("a.v1.T", "Count", "A", False, "node", "", {"read_only", "post_only"})])
        self.assertEqual([method.allows_get for method in methods], [True, False, False])

    def test_wrong_options_name_the_place_and_the_cause(self):
        for comment, cause in (
            ("// Does something.", "needs a permission"),
            ("// Options: read_only", "needs a permission"),
            ("// Options: permission=root", "needs a permission"),
            ("// Options: permission=work readonly", "has the unknown option 'readonly'"),
            ("// Options: permission=work read_only=false", "has the unknown option"),
            ("// Options: permission=work queue_field=", "has the unknown option"),
            ("// Options: permission=any permission=admin", "has the option permission twice"),
        ):
            with self.subTest(comment), self.assertRaisesRegex(
                    OptionsError, f"^a.proto:5: S.Do {cause}"):
                parse_methods(service(f"{comment}\nrpc Do(A) returns (B);"), "a.proto")

    def test_second_method_on_a_line_does_not_inherit_a_permission(self):
        body = "// Options: permission=any\nrpc Do(A) returns (B); rpc Undo(A) returns (B);"
        with self.assertRaisesRegex(OptionsError, "S.Undo needs a permission"):
            parse_methods(service(body), "a.proto")

    def test_method_without_a_permission_gives_no_header(self):
        with tempfile.NamedTemporaryFile("w") as file:
            pathlib.Path(file.name).write_text(service("rpc Do(A) returns (B);"))
            run = subprocess.run([sys.executable, "-m", "proto.methods_header", file.name],
                                 capture_output=True, text=True, timeout=120)
        self.assertEqual((run.returncode, run.stdout), (1, ""))
        self.assertIn("S.Do needs a permission", run.stderr)


class Api(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        files = [file for file in FILES if "/peer/" not in file]
        cls.methods = read_methods(files)
        with tempfile.NamedTemporaryFile() as out:
            subprocess.run(["protoc", "-Iproto", "--include_imports", f"-o{out.name}", *files],
                           check=True, timeout=120)
            cls.files = descriptor_pb2.FileDescriptorSet.FromString(out.read()).file
        cls.pool = descriptor_pool.DescriptorPool()
        for file in cls.files:
            cls.pool.Add(file)

    def request_of(self, method):
        return self.pool.FindServiceByName(method.service).methods_by_name[method.name].input_type

    def test_parser_finds_the_methods_that_protoc_finds(self):
        self.assertGreater(len(self.methods), 50)
        self.assertCountEqual(
            [(method.path, method.is_stream) for method in self.methods],
            [(f"/{file.package}.{each.name}/{rpc.name}",
              rpc.client_streaming or rpc.server_streaming)
             for file in self.files for each in file.service for rpc in each.method])

    def test_queue_field_is_the_text_field_that_names_the_queues(self):
        for method in self.methods:
            with self.subTest(method.path):
                message = self.request_of(method)
                if not method.queue_field:
                    self.assertFalse({"queue", "queues"} & set(message.fields_by_name))
                    continue
                for name in method.queue_field.split("."):
                    field = message.fields_by_name[name]
                    message = field.message_type
                self.assertEqual(field.type, field.TYPE_STRING)

    def test_read_only_method_takes_no_request_id(self):
        for method in self.methods:
            if "read_only" in method.flags:
                self.assertNotIn("request_id", self.request_of(method).fields_by_name, method.path)

    def test_files_import_no_definitions_of_options(self):
        self.assertNotIn("google/protobuf/descriptor.proto", [file.name for file in self.files])


if __name__ == "__main__":
    unittest.main()
