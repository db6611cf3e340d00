# frozen_string_literal: true

# Adds a job, then works until SIGTERM or Ctrl-C: mail.rb ENDPOINTS

require 'holdfast_client'

$stdout.sync = true
hf = HoldfastClient.new(ARGV.fetch(0), token: ENV['HOLDFAST_TOKEN'])
hf.enqueue('mail', 'anna')
hf.stop_on('TERM', 'INT')
hf.work('mail', concurrency: 8) { |job| puts "to #{job.body}" }
