# frozen_string_literal: true

require 'json'
require 'socket'
require 'basic_services_pb'

V1 = Holdfast::Basic::V1

# Connects to Holdfast's nodes. gRPC sends each call to a healthy one.
module Nodes
  FINAL = [GRPC::Aborted, GRPC::InvalidArgument, GRPC::NotFound, GRPC::PermissionDenied, GRPC::Unauthenticated].freeze
  METADATA = ENV['QUEUE_TOKEN'] ? { 'authorization' => "Bearer #{ENV['QUEUE_TOKEN']}" } : {}
  RETRIES = { maxAttempts: 5, initialBackoff: '0.2s', maxBackoff: '1s', backoffMultiplier: 2,
              retryableStatusCodes: ['UNAVAILABLE'] }.freeze
  CONFIG = { loadBalancingConfig: [{ round_robin: {} }], healthCheckConfig: { serviceName: '' },
             methodConfig: [{ name: [{}], retryPolicy: RETRIES }] }.to_json
  OPTIONS = { 'grpc.service_config' => CONFIG, 'grpc.max_receive_message_length' => -1,
              'grpc.max_reconnect_backoff_ms' => 5000,
              # Without these two, a worker would wait at a frozen node forever.
              'grpc.keepalive_time_ms' => 10_000, 'grpc.http2.max_pings_without_data' => 0 }.freeze

  module_function

  # gRPC cannot be used across a fork, so this connects only at its first use.
  def queue
    @queue ||= connect(ENV.fetch('QUEUE_NODES', '127.0.0.1:7400'), OPTIONS.dup)
  end

  def connect(target, options)
    if target.include?(',')
      addresses = target.split(',').filter_map { |node| resolve(node) }
      raise "none of these names has an address: #{target}" if addresses.empty?

      target = "ipv4:#{addresses.join(',')}"
      options['grpc.default_authority'] = 'localhost' # Every node's certificate has it.
    end
    tls = GRPC::Core::ChannelCredentials.new(File.read(ENV['QUEUE_CA'])) if ENV['QUEUE_CA']
    V1::JobQueue::Stub.new(target, tls || :this_channel_is_insecure, channel_args: options)
  end

  # gRPC takes a list only as IP addresses. A node that is down may have none.
  def resolve(node)
    Addrinfo.getaddrinfo(*node.split(':'), :INET).first.ip_unpack.join(':')
  rescue SocketError
    nil
  end

  # A proxy can send these codes too, but only Holdfast adds details.
  def final?(error)
    FINAL.include?(error.class) && error.metadata.key?('grpc-status-details-bin')
  end

  def pause_after(error)
    warn "trying again after #{error.message}"
    sleep 1
  end

  # Repeats :enqueue, :delete or :fail until it succeeds or its error is final. gRPC's own retries cover only a short
  # fault.
  def call(method, request)
    queue.public_send(method, request, deadline: Time.now + 15, metadata: METADATA)
  rescue GRPC::BadStatus, GRPC::Core::CallError => e
    raise if final?(e)

    pause_after(e)
    retry
  end
end
