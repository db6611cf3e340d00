# frozen_string_literal: true

require 'securerandom'
require 'socket'
require 'holdfast/v1/holdfast_services_pb'

# A Holdfast producer and worker. Copy this file into your program. Thread-safe.
class HoldfastClient
  V1 = Holdfast::V1
  RETRY_FOR = 20 # seconds, longer than an election
  ATTEMPT_TIMEOUT = 3 # then the next node gets the call
  RESERVE_WAIT = 2 # also how long an idle worker takes to stop
  RETRY_PAUSE = 0.1
  TEMPORARY = [GRPC::Unavailable, GRPC::Unknown, GRPC::Cancelled, GRPC::DeadlineExceeded,
               GRPC::ResourceExhausted, GRPC::Internal, GRPC::DataLoss].freeze
  CHANNEL = { 'grpc.max_receive_message_length' => 128 << 20,
              'grpc.max_reconnect_backoff_ms' => 1000, 'grpc.enable_http_proxy' => 0 }.freeze

  # endpoints: "HOST:PORT,HOST:PORT". For TLS, pass GRPC::Core::ChannelCredentials.
  def initialize(endpoints, token: nil, credentials: :this_channel_is_insecure)
    @nodes = endpoints.split(',').map do |endpoint|
      V1::Holdfast::Stub.new(endpoint.strip, credentials, channel_args: CHANNEL.dup)
    end
    @metadata = token.to_s.empty? ? {} : { 'authorization' => "Bearer #{token.strip}" }
    @name = "#{Socket.gethostname}:#{Process.pid}"
    @current = 0
    @stopping = false
  end

  # Returns the job's id once the job is on stable storage. options: fields of JobSpec.
  def enqueue(queue, body, **options)
    request = V1::EnqueueRequest.new(queue: queue, jobs: [{ body: body.b, **options }],
                                     request_id: SecureRandom.uuid)
    result = call(:enqueue, request).results.first
    raise GRPC::BadStatus.new_status_exception(result.error.code, result.error.message) if result.error

    result.job_id
  end

  # Yields each job, and a lambda that says whether its lease is lost. An exception fails the job.
  # Runs until #stop, or until the server refuses the worker. Finishes running jobs first.
  def work(queue, concurrency: 8, &handler)
    threads = Array.new(concurrency) do
      Thread.new do
        work_once(queue, handler) until @stopping
      rescue StandardError => e
        e
      ensure
        stop
      end
    end
    refusal = threads.map(&:value).compact.first
    raise refusal if refusal
  end

  # Safe in a signal handler.
  def stop
    @stopping = true
  end

  private

  def work_once(queue, handler)
    request = V1::ReserveRequest.new(queues: [queue], wait: { seconds: RESERVE_WAIT },
                                     request_id: SecureRandom.uuid, worker: { name: @name })
    job = call(:reserve, request, RESERVE_WAIT + ATTEMPT_TIMEOUT).jobs.first
    return unless job

    renewal = Thread.new { renew(job) }
    run(job) { handler.call(job, -> { !renewal.alive? }) }
  rescue *TEMPORARY => e
    warn "holdfast: #{e.message}"
  ensure
    renewal&.kill
  end

  def run(job)
    yield
  rescue StandardError => e
    failure = { type: e.class.name, message: e.message, stack: e.backtrace&.join("\n"), worker: @name }
    failure.transform_values! { |text| String.new(text.to_s, encoding: 'UTF-8').scrub }
    call(:release, V1::ReleaseRequest.new(leases: [job.lease], mode: :RELEASE_MODE_FAIL,
                                          failure: failure, request_id: SecureRandom.uuid))
  else
    call(:delete, V1::DeleteRequest.new(leases: [job.lease]))
  end

  # Returns when the lease is lost.
  def renew(job)
    interval = (job.lease_duration.seconds + (job.lease_duration.nanos / 1e9)) / 3
    request = V1::TouchRequest.new(leases: [job.lease])
    renewed = now
    while now - renewed < 3 * interval
      sleep interval
      begin
        return if call(:touch, request, [interval, ATTEMPT_TIMEOUT].min).results.first.error

        renewed = now
      rescue GRPC::BadStatus => e
        warn "holdfast: #{e.message}"
      end
    end
  end

  # Repeats a request at one node after another. Its request id makes that safe.
  def call(method, request, timeout = ATTEMPT_TIMEOUT)
    start = now
    begin
      node = @current
      @nodes[node].public_send(method, request, deadline: Time.now + timeout, metadata: @metadata)
    rescue *TEMPORARY
      raise if now - start > RETRY_FOR

      @current = (node + 1) % @nodes.size if @current == node
      sleep RETRY_PAUSE
      retry
    end
  end

  def now
    Process.clock_gettime(Process::CLOCK_MONOTONIC)
  end
end
