// The programs that `holdfast init` writes.

#ifndef HOLDFAST_CLI_INIT_STARTERS_H_
#define HOLDFAST_CLI_INIT_STARTERS_H_

namespace holdfast {

struct StarterProject {
  const char* extension;
  const char* producer;
  const char* worker;
  const char* next_steps;
};

inline constexpr StarterProject kNodeStarter = {
    .extension = ".mjs",
    .producer = R"js(import { Client } from 'holdfast';

const nodes = process.env.HOLDFAST_ENDPOINT || '127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402';
const hf = new Client(nodes, { token: process.env.HOLDFAST_TOKEN });

console.log('added job', await hf.enqueue('mail', { to: process.argv[2] ?? 'anna' }));
await hf.close();
)js",
    .worker = R"js(import { Client, Worker } from 'holdfast';

const nodes = process.env.HOLDFAST_ENDPOINT || '127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402';
const hf = new Client(nodes, { token: process.env.HOLDFAST_TOKEN });

// If the handler throws, the job is retried later.
const worker = new Worker(hf, 'mail', async (job) => {
  console.log('to', job.data.to);
});
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => worker.close());
await worker.run();
)js",
    .next_steps = R"(  (cd CLONE/client/node && npm ci && npm pack)
  npm install CLONE/client/node/holdfast-*.tgz
  node producer.mjs
  node worker.mjs
)",
};

inline constexpr StarterProject kPythonStarter = {
    .extension = ".py",
    .producer = R"py(import os
import sys

from holdfast_queue import Client

nodes = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"
with Client(nodes, token=os.getenv("HOLDFAST_TOKEN", "")) as hf:
    print("added job", hf.enqueue("mail", {"to": sys.argv[1] if len(sys.argv) > 1 else "anna"}))
)py",
    .worker = R"py(import os

from holdfast_queue import Client, Job, Worker

nodes = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"
worker = Worker(Client(nodes, token=os.getenv("HOLDFAST_TOKEN", "")))


@worker.job("mail")
def send(job: Job) -> None:
    """If the handler raises an exception, the job is retried later."""
    print("to", job.data["to"], flush=True)


worker.run()  # until SIGTERM or Ctrl-C
)py",
    .next_steps = R"(  python3 -m venv .venv
  .venv/bin/pip install CLONE/client/python
  .venv/bin/python producer.py
  .venv/bin/python worker.py
)",
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_INIT_STARTERS_H_
