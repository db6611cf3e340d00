"""Derives the C++ code, the console's form and the reference from the table of job fields.

Each function below returns the lines of one region. A region starts at a comment that names it.
A function skips the fields whose code is written by hand, so it includes every new field.
"""

import json
import pathlib
import subprocess
import textwrap
from collections.abc import Callable

from tools.options.job_fields import JobField, pascal
from tools.options.regions import fill_region
from tools.options.table import duration_limit

Fields = list[JobField]
Region = Callable[[Fields], list[str]]

REGIONS: list[tuple[pathlib.Path, str, Region]] = []
SIMPLE = "duration count flag text"
# The rules of these fields were written before the table, in the machine's files and its tests.
FIRST_FIELDS = "priority delay lease ttl dedup_key dedup_window buried group keep_finished"
# By kind: whether the field is set in the message `job`, and in the machine's struct `spec`.
IN_MESSAGE = {"duration": "job.has_{n}()", "count": "job.{n}() != 0", "flag": "job.{n}()",
              "text": "!job.{n}().empty()", "envelope": "job.has_{n}()",
              "typed_attributes": "!job.{n}().empty()"}
IN_SPEC = {"duration": "spec.{n} != LogDuration()", "count": "spec.{n} != 0", "flag": "spec.{n}",
           "text": "!spec.{n}.empty()", "keep_finished": "spec.keep_seconds != 0",
           "choice": "spec.{n} != {type}::k{Word}"}


def region(path: str, name: str) -> Callable[[Region], Region]:
    def register(function: Region) -> Region:
        REGIONS.append((pathlib.Path(path), name, function))
        return function
    return register


def pick(fields: Fields, kinds: str = "", skip: str = "", first: str = "") -> Fields:
    """The fields of these kinds. Those in `first` keep their released order, and others follow."""
    names = [*first.split(), ""]
    chosen = [field for field in fields
              if (not kinds or field.kind in kinds.split()) and field.name not in skip.split()]
    return sorted(chosen, key=lambda one: names.index(one.name if one.name in names else ""))


def scheduled(fields: Fields) -> Fields:
    return [field for field in fields if "schedules" not in field.not_in]


def fill(field: JobField, templates: dict[str, str]) -> str:
    """Fills in the template that has the field's name, or else its kind."""
    word = field.words[0] if field.words else ""
    columns = {"min": "LogDuration()", "max": "UINT32_MAX", **field.row}
    return (templates.get(field.name) or templates[field.kind]).format(
        n=field.name, N=field.name.upper(), type=pascal(field.name), word=word,
        Word=word.title(), words=", ".join(map(json.dumps, field.words)), **{
            name: value for name, value in columns.items() if name != "words"})


def each(fields: Fields, **templates: str) -> list[str]:
    return [fill(field, templates) for field in fields]


@region("queue/model/job_spec.h", "members")
def members(fields: Fields) -> list[str]:
    return each(pick(fields, SIMPLE, FIRST_FIELDS + " max_delay"),
                duration="// {doc}\nLogDuration {n} = {{}};", count="// {doc}\nuint32_t {n} = 0;",
                flag="// {doc}\nbool {n} = false;", text="// {doc}\nstd::string_view {n} = {{}};")


@region("server/api/message_enqueue.cc", "checks")
def checks(fields: Fields) -> list[str]:
    def checked(call: str) -> str:
        return f"if (auto violation = {call}) return violation;"

    span = checked('CheckSpan("{n}", job.{n}(), kRange, &spec->{n})')
    span = "{{\nconstexpr SpanRange kRange = {{{min}, {max}}};\n" + span + "\n}}"
    return each(
        pick(fields, SIMPLE, "dedup_key group"),
        priority="spec->{n} = job.has_{n}() ? job.{n}() : {default};",
        delay="if (job.has_{n}() && !job.has_run_at()) " + span,
        keep_finished="if (job.has_{n}()) {{\n"
                      + checked("CheckKeepFinished(job.{n}(), &spec->keep_seconds)") + "\n}}",
        duration="if (job.has_{n}()) " + span,
        count=checked('CheckAtMost("{n}", job.{n}(), {max})') + "\nspec->{n} = job.{n}();",
        text=checked('CheckLength("{n}", job.{n}(), {max})') + "\nspec->{n} = job.{n}();",
        flag="spec->{n} = job.{n}();")


@region("server/engine/codec/job_spec_codec.h", "levels")
def levels(fields: Fields) -> list[str]:
    return [f"if ({fill(field, IN_SPEC)}) return {field.row['level']};"
            for field in sorted(pick(fields, SIMPLE + " choice"), key=lambda one: -one.level)
            if field.level > 1]


@region("server/services/schedule/schedule_messages.cc", "schedule rejections")
def schedule_rejections(fields: Fields) -> list[str]:
    return [f"if ({fill(field, IN_MESSAGE)}) {{\n"
            f'return MakeViolation("job.{field.name}", "is not allowed in a schedule");\n}}'
            for field in pick(fields, skip="run_at", first="envelope")
            if "schedules" in field.not_in]


@region("server/services/schedule/schedule_messages.cc", "schedule fields")
def schedule_fields(fields: Fields) -> list[str]:
    return each(
        pick(scheduled(fields), SIMPLE, "dedup_key dedup_window"),
        keep_finished="if (job.keep_seconds != 0) "
                      "out->mutable_{n}()->set_seconds(job.keep_seconds);",
        duration="if (job.{n} != LogDuration()) FillSpan(job.{n}, out->mutable_{n}());",
        count="out->set_{n}(job.{n});", flag="out->set_{n}(job.{n});",
        text="out->set_{n}(std::string(job.{n}));")


@region("cli/apply/schedule_section.cc", "file keys")
def file_keys(fields: Fields) -> list[str]:
    first = ("priority delay lease ttl keep_finished group dedup_key dedup_window dedup_scope "
             "on_repeat max_delay buried")
    return [f'{{"{field.name.replace("_", "-")}", "job.{field.name}"}},'
            for field in pick(scheduled(fields), SIMPLE + " choice", first=first)]


@region("cli/schedule/schedule_output.cc", "schedule output")
def schedule_output(fields: Fields) -> list[str]:
    values = {"duration": "SpanText(job.{n}())", "count": "job.{n}()", "flag": "true",
              "text": "job.{n}()"}
    return [f'if ({fill(field, IN_MESSAGE)}) out["{field.name}"] = {fill(field, values)};'
            for field in pick(scheduled(fields), SIMPLE, "priority dedup_key dedup_window")]


def flagged(fields: Fields) -> Fields:
    first = "priority delay run_at max_delay lease ttl keep_finished group dedup_key"
    return [field for field in pick(fields, first=first) if field.flag]


def add_flags(fields: Fields, help_column: str) -> list[str]:
    calls = {"duration": 'AddDuration(command, "{flag}", &{n}, ',
             "time": 'AddTimeOption(command, "{flag}", &{n}, ',
             "flag": 'command->add_flag("{flag}", {n}, ',
             **dict.fromkeys(("count", "text", "choice"), 'command->add_option("{flag}", {n}, ')}
    choice = {"choice": "->capture_default_str()->check(CLI::IsMember({{{words}}}))"}
    return [f"{fill(field, calls)}{json.dumps(field.row[help_column])})"
            f"{fill(field, choice) if field.words else ''};"
            for field in flagged(fields) if help_column in field.row]


@region("cli/flags/job_flags.h", "flag members")
def flag_members(fields: Fields) -> list[str]:
    return each(flagged(fields), duration="std::optional<absl::Duration> {n};",
                time="std::optional<absl::Time> {n};", count="std::optional<uint32_t> {n};",
                flag="bool {n} = false;", text="std::string {n};",
                choice='std::string {n} = "{word}";', dedup_scope="std::string {n};")


@region("cli/flags/job_flags.cc", "enqueue flags")
def enqueue_flags(fields: Fields) -> list[str]:
    return add_flags(fields, "help")


@region("cli/flags/job_flags.cc", "schedule flags")
def schedule_flags(fields: Fields) -> list[str]:
    return add_flags(fields, "schedule_help")


@region("cli/flags/job_flags.cc", "flag values")
def flag_values(fields: Fields) -> list[str]:
    """A choice's first word is left unset, except that no scope differs from the scope window."""
    return each(pick(flagged(fields), SIMPLE + " time"),
                duration="if ({n}.has_value()) *job->mutable_{n}() = ToProto(*{n});",
                run_at="if ({n}.has_value()) SetRunAt(*{n}, job);",
                count="if ({n}.has_value()) job->set_{n}(*{n});",
                flag="job->set_{n}({n});", text="job->set_{n}({n});") + [
        f'if ({field.name} == "{word}") job->set_{field.name}(v1::{field.name.upper()}_'
        f"{word.upper()});" for field in flagged(fields)
        for word in field.words[0 if field.name == "dedup_scope" else 1:]]


@region("cli/jobs/job_line.cc", "line key names")
def line_key_names(fields: Fields) -> list[str]:
    first = "priority delay lease ttl group dedup_key dedup_scope on_repeat run_at max_delay"
    names = ", ".join(field.name for field in pick(flagged(fields), first=first))
    return [f'constexpr const char* kJobLineKeys = "{names}";']


@region("cli/jobs/job_line.cc", "line keys")
def line_keys(fields: Fields) -> list[str]:
    key, end = 'if (key == "{n}") ', "return absl::OkStatus();\n}}"
    return each(
        pick(flagged(fields), SIMPLE),
        duration=key + "return ReadLineDuration(key, value, job->mutable_{n}());",
        text=key + "return ReadLineText(key, value, job->mutable_{n}());",
        count=key + "{{\nASSIGN_OR_RETURN(const uint32_t count, ReadLineCount(key, value));\n"
                    "job->set_{n}(count);\n" + end,
        flag=key + '{{\nif (!value.is_boolean()) return KeyMustBe(key, "true or false");\n'
                   "job->set_{n}(value.get<bool>());\n" + end)


def library_options(fields: Fields) -> Fields:
    """Programs initialize the struct in this order."""
    return pick(fields, skip="body buried envelope", first="delay")


@region("client/enqueue_options.h", "options")
def options(fields: Fields) -> list[str]:
    declarations = {
        "priority": "std::optional<uint32_t> {n} = {{}};", "duration": "absl::Duration {n} = {{}};",
        "count": "uint32_t {n} = 0;", "flag": "bool {n} = false;",
        "text": "std::string {n} = {{}};", "time": "std::optional<absl::Time> {n} = {{}};",
        "choice": "v1::{type} {n} = v1::{N}_UNSPECIFIED;",
        "attributes": "std::map<std::string, std::string> {n} = {{}};",
        "typed_attributes": "std::vector<TypedJobAttribute> {n} = {{}};"}
    return [line for field in library_options(fields) for line in (
        *(f"// {part}" for part in textwrap.wrap(f"{field.doc} Default: {field.unset}.", 95)),
        fill(field, declarations))]


@region("client/client_jobs.cc", "option values")
def option_values(fields: Fields) -> list[str]:
    plain = "spec.set_{n}(options.{n});"
    return each(
        pick(library_options(fields), SIMPLE + " choice"),
        priority="if (options.{n}.has_value()) spec.set_{n}(*options.{n});",
        duration="if (options.{n} != absl::ZeroDuration()) {{\n"
                 "*spec.mutable_{n}() = ToProto(options.{n});\n}}",
        text="if (!options.{n}.empty()) " + plain, count=plain, flag=plain, choice=plain)


@region("client/client_jobs.cc", "text checks")
def text_checks(fields: Fields) -> list[str]:
    return each(pick(fields, "text"),
                text='if (!IsUtf8(spec.{n}())) return NotUtf8("the {n}", spec.{n}());')


@region("server/engine/testing/random_values.cc", "random values")
def random_values(fields: Fields) -> list[str]:
    some = "if (prng_.Chance(1, 8)) job.{n} = "
    return each(pick(fields, SIMPLE, FIRST_FIELDS), duration=some + "Duration();",
                count=some + "Number32();", flag=some + "true;", text=some + "Bytes({max});")


@region("server/engine/testing/random_values_equality.cc", "equality")
def equality(fields: Fields) -> list[str]:
    names = [field.name for field in pick(fields, SIMPLE + " choice", "keep_finished")]
    names += ["keep_seconds", "past", "restore_key", "or_queue_window"]
    names += ["payload_size_bytes", "payload_digest"]
    return [f"return std::tie({', '.join('v.' + name for name in names)});"]


@region("queue/testing/command_text.cc", "words")
def words(fields: Fields) -> list[str]:
    values = {"duration": "DurationText(spec.{n})", "count": "std::to_string(spec.{n})",
              "flag": '"yes"', "text": "std::string(spec.{n})"}
    return [f'WordIf({fill(field, IN_SPEC)}, "{field.name}", {fill(field, values)}) +'
            for field in pick(fields, SIMPLE, FIRST_FIELDS)]


@region("queue/testing/command_text.cc", "read words")
def read_words(fields: Fields) -> list[str]:
    return each(pick(fields, SIMPLE, FIRST_FIELDS),
                duration='spec.{n} = words->Duration("{n}");',
                count='spec.{n} = static_cast<uint32_t>(words->Number("{n}", 0));',
                flag='spec.{n} = words->Named("{n}") == "yes";',
                text='spec.{n} = Intern(words->Named("{n}").value_or(""));')


@region("console/web/actions/enqueue.js", "form")
def form(fields: Fields) -> list[str]:
    lines = []
    for field in pick(fields, first="priority group keep_finished delay run_at"):
        row = {"name": field.name, "kind": field.kind, "label": field.label, "hint": field.hint,
               "value": field.default}
        if field.label:
            # With one property on each line, prettier leaves the object alone.
            lines += ["  {", *(f"    {name}: {value!r}," for name, value in row.items()
                               if value is not None), "  },"]
    return lines


def range_text(field: JobField) -> str:
    if field.kind == "duration":
        least = duration_limit(field.least) if field.least else "0"
        return f"duration, {least} to {duration_limit(field.most)}"
    if field.kind == "count":
        return f"number, 0 to {field.most}"
    if field.kind == "text":
        return f"text, up to {field.most} bytes"
    others = {"flag": "switch", "attributes": "map of text", "typed_attributes": "list",
              "envelope": "message"}
    return ", ".join(f"`{word}`" for word in field.words) or others.get(field.kind, field.kind)


@region("docs/job-fields.md", "reference")
def reference(fields: Fields) -> list[str]:
    rows = [("field", "flag", "meaning", "value", "default"), ("---",) * 5]
    for field in fields:
        limits = f" Not in {' or '.join(field.not_in)}." if field.not_in else ""
        rows.append((f"`{field.name}`", f"`{field.flag}`" if field.flag else "", field.doc + limits,
                     range_text(field), field.unset))
    return ["|" + "".join(f" {cell} |" if cell else " |" for cell in row) for row in rows]


def outputs(fields: Fields) -> dict[pathlib.Path, str]:
    """The new text of each file that has regions. Raises TableError."""
    files: dict[pathlib.Path, str] = {}
    for path, name, function in REGIONS:
        body = "".join(line + "\n" for line in function(fields))
        files[path] = fill_region(path, f"job_fields.toml ({name}). Do not edit.",
                                  "End of generated code.", body, files.get(path, ""))
    for path, text in files.items():
        if path.suffix in (".cc", ".h"):
            files[path] = subprocess.check_output(["clang-format", f"--assume-filename={path}"],
                                                  input=text, encoding="utf-8")
    return files
