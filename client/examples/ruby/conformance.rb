# frozen_string_literal: true

# The Ruby program for the conformance suite in tests/clients.

require 'json'
require 'holdfast_client'

def say(event, task)
  $stdout.syswrite("#{JSON.generate(event: event, n: task['n'])}\n")
end

def handle(job)
  task = JSON.parse(job.body)
  say('start', task)
  sleep(task['kind'] == 'slow' ? 3 : task['ms'] / 1000.0)
  fails = task['kind'] == 'poison' || (task['kind'] == 'fail_once' && job.attempts == 1)
  say(fails ? 'failed' : 'done', task)
  raise task['kind'] if fails
end

role, endpoints, queue = ARGV
hf = HoldfastClient.new(endpoints)
if role == 'work'
  trap('TERM') { hf.stop }
  hf.work(queue) { |job| handle(job) }
else
  $stdin.each_line do |line|
    hf.enqueue(queue, line)
    say('added', JSON.parse(line))
  end
end
