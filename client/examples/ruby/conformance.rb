# frozen_string_literal: true

# The Ruby program for the conformance suite in tests/clients.

require 'json'
require 'holdfast_client'

def say(event, task)
  $stdout.syswrite("#{JSON.generate(event: event, n: task['n'])}\n")
end

def recurse = recurse + 1

def terminate_child
  reader, writer = IO.pipe
  child = fork do
    writer.close
    sleep 30
    exit!(0)
  end
  writer.close
  reader.read
  Process.kill('TERM', child)
  raise "the child ended with signal #{Process.wait2(child).last.termsig}"
end

# The kinds of tests/clients/endings.py.
MISBEHAVIOR = {
  'hang' => proc { sleep },
  'give_up' => proc { |lost| sleep 0.01 until lost.call },
  'caused' => proc { raise 'outer', cause: IOError.new('inner') },
  'garbled' => proc { raise "garbled \xff#{'x' * (80 << 20)}" },
  'exit_thread' => proc { Thread.exit },
  'exit_process' => proc { exit },
  'overflow' => proc { recurse },
  'no_memory' => proc { raise NoMemoryError },
  'script_error' => proc { require 'no_such_file' },
  'throw' => proc { throw :out },
  'future' => proc { Thread.new { raise 'later' } },
  'generator' => proc { Enumerator.new { raise 'never' } },
  'fork' => proc { terminate_child }
}.freeze

def handle(job, lost)
  task = JSON.parse(job.body)
  say('start', task)
  return MISBEHAVIOR[task['kind']].call(lost) if MISBEHAVIOR.key?(task['kind'])

  sleep(task['kind'] == 'slow' ? 3 : task['ms'] / 1000.0)
  fails = task['kind'] == 'poison' || (task['kind'] == 'fail_once' && job.attempts == 1)
  say(fails ? 'failed' : 'done', task)
  raise task['kind'] if fails
end

role, endpoints, queue = ARGV
hf = HoldfastClient.new(endpoints)
case role
when 'work', 'hurry'
  hf.stop_on('TERM')
  hf.work(queue, **(role == 'hurry' ? { timeout: 2 } : {})) { |job, lost| handle(job, lost) }
when 'unique'
  result = hf.enqueue_with_result(queue, '', dedup_key: 'key')
  puts JSON.generate(id: result.job_id, duplicate: result.deduplicated)
else
  $stdin.each_line do |line|
    hf.enqueue(queue, line)
    say('added', JSON.parse(line))
  end
end
