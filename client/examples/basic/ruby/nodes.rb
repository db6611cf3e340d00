# frozen_string_literal: true

require 'basic_services_pb'

V1 = Holdfast::Basic::V1

# Connects to Holdfast's nodes, and moves to the next one after an error.
# gRPC cannot be used across a fork, so this class connects only at its first call.
class Nodes
  REJECTIONS = [GRPC::Aborted, GRPC::InvalidArgument, GRPC::NotFound, GRPC::PermissionDenied,
                GRPC::Unauthenticated].freeze
  METADATA = ENV['QUEUE_TOKEN'] ? { 'authorization' => "Bearer #{ENV['QUEUE_TOKEN']}" } : {}
  # Without these, a worker would wait at a frozen node forever.
  OPTIONS = { 'grpc.keepalive_time_ms' => 10_000, 'grpc.http2.max_pings_without_data' => 0 }.freeze

  # Yields one node's stub after another, until the block returns or Holdfast rejects its call.
  def repeat
    yield stubs.first
  rescue GRPC::BadStatus, GRPC::Core::CallError => e
    # A proxy can send these codes too, but only Holdfast adds details.
    raise if REJECTIONS.include?(e.class) && e.metadata.key?('grpc-status-details-bin')

    warn "trying the next node after #{e.class}: #{e.message}"
    stubs.rotate!
    sleep 1
    retry
  end

  # Repeats :enqueue, :delete or :fail until Holdfast responds.
  def call(method, request)
    repeat { |stub| stub.public_send(method, request, deadline: Time.now + 15, metadata: METADATA) }
  end

  private

  def stubs
    @stubs ||= ENV.fetch('QUEUE_NODES', '127.0.0.1:7400').split(',').map { |address| connect(address) }
  end

  def connect(address)
    tls = GRPC::Core::ChannelCredentials.new(File.read(ENV['QUEUE_CA'])) if ENV['QUEUE_CA']
    V1::JobQueue::Stub.new(address, tls || :this_channel_is_insecure, channel_args: OPTIONS.dup)
  end
end
