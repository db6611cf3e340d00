# frozen_string_literal: true

# Adds a job for each body: producer.rb QUEUE BODY...

require 'securerandom'
require 'nodes'

$stdout.sync = true
queue, *bodies = ARGV
bodies.each do |body|
  # With this key, a repeat adds no second job.
  request = V1::EnqueueRequest.new(queue: queue, body: body.b, dedup_key: SecureRandom.uuid)
  puts "added #{Nodes.call(:enqueue, request).id}"
end
