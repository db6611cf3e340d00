# frozen_string_literal: true

# Handles jobs until SIGTERM: worker.rb QUEUE

require 'nodes'

# Put your work here. It may block, and an exception fails the job.
def handle(job)
  puts "started #{job.id}"
  sleep Integer(job.body)
  puts "finished #{job.id}"
end

# Handles a job, and returns the method and the request that settle it.
def run(job)
  handle(job)
  [:delete, V1::DeleteRequest.new(lease: job.lease)]
rescue StandardError => e
  [:fail, V1::FailRequest.new(lease: job.lease, error: e.inspect.encode('UTF-8', invalid: :replace, undef: :replace))]
end

def settle(nodes, method, request)
  nodes.call(method, request)
rescue GRPC::Aborted => e
  warn "too late: #{e.details}"
end

$stdout.sync = true
nodes = Nodes.new
stopping = false
# Ruby runs no trap while gRPC waits for a job, so let the signal itself end an idle worker.
trap('TERM', 'SYSTEM_DEFAULT')

nodes.repeat do |stub|
  stub.reserve(V1::ReserveRequest.new(queues: ARGV), metadata: Nodes::METADATA) do |response|
    response.jobs.each do |job|
      idle = trap('TERM') { stopping = true }
      method, request = run(job)
      request.last = stopping # A stopping worker gets no further job.
      settle(nodes, method, request)
      trap('TERM', idle)
      exit if stopping
    end
  end
end
