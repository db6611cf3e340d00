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

$stdout.sync = true
nodes = Nodes.new
busy = stopping = false
trap('TERM') { busy ? stopping = true : exit }

nodes.repeat do |stub|
  stub.reserve(V1::ReserveRequest.new(queues: ARGV), metadata: Nodes::METADATA) do |response|
    response.jobs.each do |job|
      busy = true
      method, request = run(job)
      request.last = stopping # A stopping worker gets no further job.
      nodes.call(method, request)
    rescue GRPC::Aborted => e
      warn "too late: #{e.details}"
    ensure
      busy = false
      exit if stopping
    end
  end
end
