"""Takes each row of queue/model/option_table.h through everything that must keep its value.

    options_test.py HOLDFAST
"""

import os
import sys
import unittest

from google.protobuf import json_format

from tests.api.contract.stubs import v1
from tests.backup.lab import Lab
from tests.harness.ports import reserve_address
from tests.harness.wait import wait_until
from tools.options.table import read_options

BINARY = os.path.abspath(sys.argv.pop(1))
OPTIONS = read_options()


def example(option):
    """A value other than the default, as JSON for the API and as flags.

    Numbers differ between options, so that mixing up two of them shows.
    """
    step = 1 + OPTIONS.index(option)
    match option.kind:
        case "duration":
            millis = option.most // 1000 - step
            return f"{millis // 1000}.{millis % 1000:03}s", [option.flag, f"{millis}ms"]
        case "count":
            count = option.most - step % option.most
            return str(count), [option.flag, count]
        case "bool":
            return True, [option.flag]
        case "choice":
            word = option.words[option.default - 1]
            return option.enum_prefix + word.upper(), [option.flag, word]
        case "text":
            text = f"{step}-text"[:option.most]
            return text, [option.flag, text]
        case "labels":
            return {"team": "mail"}, [option.flag, "team=mail"]
        case "retry":
            return ({"max_attempts": 3, "backoff_min": "2s", "backoff_max": "9s",
                     "multiplier_percent": 150},
                    "--max-attempts 3 --backoff-min 2s --backoff-max 9s "
                    "--backoff-multiplier 150".split())
        case "rate":
            prefix = "--" + option.name.removesuffix("max_rate").replace("_", "-")
            return ({"jobs": 5 + step, "period": "60s", "burst": step},
                    [prefix + "max-rate", f"{5 + step}/m", prefix + "burst", step])
    raise AssertionError(f"{option.name}: add an example of the kind {option.kind}")


def message(name, options):
    fields = {option.name: example(option)[0] for option in options}
    return json_format.ParseDict({"name": name, **fields}, v1.Queue())


def options_of(queue):
    return {option.name: getattr(queue, option.name) for option in OPTIONS}


# A queue for each option, because a row stores some options only if they are set, and one with all.
QUEUES = {**{option.name: [option] for option in OPTIONS}, "all": OPTIONS}
QUEUES["group_runs"] = QUEUES["group_failure"] + QUEUES["group_runs"]  # runs change its default


class Options(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.lab = self.enterContext(Lab(BINARY))
        self.server = self.lab.start("source", "--shards", "2").wait_ready()
        self.defaults = options_of(self.server.call("UpdateQueue", queue={"name": "plain"}))

    def expect(self, server, step, queues=QUEUES, stale=False):
        for name, options in queues.items():
            given = message(name, options)
            changed = {option.name: getattr(given, option.name) for option in options}
            for key, value in changed.items():
                self.assertNotEqual(value, self.defaults[key], f"the example of {key}")
            self.assertEqual(options_of(server.call("GetQueue", name=name, stale=stale)),
                             {**self.defaults, **changed}, f"queue {name} after {step}")

    def test_every_option_survives(self):
        lab, old = self.lab, self.server
        for name, options in QUEUES.items():
            mask = {"paths": [option.name for option in options]}
            old.call("UpdateQueue", queue=message(name, options), update_mask=mask)
        self.expect(old, "UpdateQueue")
        self.expect(old.crash(), "a crash")
        old.stop()
        self.expect(old.start().wait_ready(), "a restart")

        lab.back_up(old, "backup")
        whole = lab.restore("backup", "whole")
        self.expect(whole, "a whole restore")

        # The log of a restored cluster has no UpdateQueue, so only a snapshot can bring the queues.
        address = reserve_address()
        lab.run("cluster", "add", 2, address, "--endpoint", whole.address)
        second = lab.start("second", node_id=2, join=whole.address, listen=address).wait_ready()
        wait_until(lambda: len(second.call("ListQueues", stale=True).queues) > len(QUEUES))
        whole.kill()
        self.expect(second, "a snapshot", stale=True)

        other = lab.start("other", "--shards", "1").wait_ready()
        lab.run("backup", "restore", "backup", "--endpoint", other.address, "--queue", *QUEUES)
        self.expect(other, "a restore by queue")

        # A restore keeps the options of a running queue, whichever one it has.
        for option in OPTIONS:
            own = QUEUES[option.name]
            other.call("UpdateQueue", queue=message("all", own), update_mask={"paths": ["*"]})
            lab.run("backup", "restore", "backup", "--endpoint", other.address, "--queue", "all")
            self.expect(other, "a second restore", {"all": own})

    def test_command_line_sets_and_shows_every_option(self):
        def queue(*words):
            return ("queue", *words, "--endpoint", self.server.address)

        plain = self.lab.ask(*queue("get", "plain"))
        for name, options in QUEUES.items():
            flags = [word for option in options for word in example(option)[1]]
            shown = self.lab.ask(*queue("set", name, *flags))
            changed = [one for one in OPTIONS if shown.get(one.name) != plain.get(one.name)]
            self.assertEqual(changed, options)
        self.expect(self.server, "queue set")


if __name__ == "__main__":
    unittest.main()
