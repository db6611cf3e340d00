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
  REPORT_BYTES_MAX = 8192 # the server keeps no more of a failure's text
  CAUSES_MAX = 10
  TEMPORARY = [GRPC::Unavailable, GRPC::Unknown, GRPC::Cancelled, GRPC::DeadlineExceeded,
               GRPC::ResourceExhausted, GRPC::Internal, GRPC::DataLoss].freeze
  # gRPC also turns a proxy's 401, 403 and 404 into these.
  REJECTIONS = [GRPC::Unauthenticated, GRPC::PermissionDenied, GRPC::Unimplemented].freeze
  CHANNEL = { 'grpc.max_receive_message_length' => 128 << 20, 'grpc.enable_retries' => 0,
              'grpc.max_reconnect_backoff_ms' => 1000, 'grpc.enable_http_proxy' => 0 }.freeze

  # endpoints: "HOST:PORT,HOST:PORT". For TLS, pass a lambda that returns
  # GRPC::Core::ChannelCredentials, or the credentials themselves if the process never forks.
  #
  # gRPC cannot be used across a fork. The client starts gRPC only at its first call, so a server
  # that preloads its application can create the client, as long as only the children make calls.
  def initialize(endpoints, token: nil, credentials: :this_channel_is_insecure)
    wants_tls = ENV['HOLDFAST_USE_TLS'].to_s !~ /\A(|0|false|no|off)\z/i ||
                ENV['HOLDFAST_CA'].to_s != ''
    if wants_tls && credentials == :this_channel_is_insecure && !token.to_s.empty?
      raise ArgumentError, 'HOLDFAST_USE_TLS or HOLDFAST_CA asks for TLS: pass credentials'
    end

    @endpoints = endpoints.split(',').map(&:strip)
    @credentials = credentials
    @connecting = Mutex.new
    @metadata = token.to_s.empty? ? {} : { 'authorization' => "Bearer #{token.strip}" }
    @current = 0
    @stopping = false
  end

  # Returns the job's id once the job is on stable storage. options: fields of JobSpec.
  def enqueue(queue, body, **options)
    enqueue_with_result(queue, body, **options).job_id
  end

  # Like #enqueue, but returns an EnqueueResult, which also says whether the job was `deduplicated`.
  def enqueue_with_result(queue, body, **options)
    raise TypeError, "body must be a String, not #{body.class}" unless body.is_a?(String)

    request = V1::EnqueueRequest.new(queue: queue, jobs: [{ body: body.b, **options }],
                                     request_id: SecureRandom.uuid)
    result = call(:enqueue, request).results.first
    raise GRPC::BadStatus.new_status_exception(result.error.code, result.error.message) if result.error

    result
  end

  # Yields each job, and a lambda that says whether its lease is lost or its timeout is over. The job
  # is then retried, whatever the result. Any exception fails the job, and so does `exit`.
  #
  # Runs until #stop, and finishes running jobs. Raises if the server refuses the worker, or if more
  # than `concurrency` handlers are still running after their timeout, which is in seconds.
  def work(queue, concurrency: 8, timeout: 3600, &handler)
    raise ArgumentError, 'work needs a block' unless handler
    raise ArgumentError, 'concurrency and timeout must be positive' unless concurrency >= 1 && timeout.positive?

    stuck = ThreadGroup.new
    threads = Array.new(concurrency) do
      Thread.new do
        until @stopping
          raise "#{stuck.list.size} handlers are stuck; restart the worker" if stuck.list.size > concurrency

          work_once(queue, handler, timeout, stuck)
        end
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

  # Calls #stop on these signals. Processes that a handler forks still die of them.
  def stop_on(*signals)
    pid = Process.pid
    signals.each do |signal|
      trap(signal) { Process.pid == pid ? stop : raise(SignalException, signal) }
    end
  end

  private

  def nodes
    @connecting.synchronize do
      @nodes ||= @endpoints.map do |endpoint|
        credentials = @credentials.respond_to?(:call) ? @credentials.call : @credentials
        V1::Holdfast::Stub.new(endpoint, credentials, channel_args: CHANNEL.dup)
      end
    end
  end

  def worker_name
    "#{Socket.gethostname}:#{Process.pid}"
  end

  def work_once(queue, handler, timeout, stuck)
    request = V1::ReserveRequest.new(queues: [queue], wait: { seconds: RESERVE_WAIT },
                                     request_id: SecureRandom.uuid, worker: { name: worker_name })
    job = call(:reserve, request, RESERVE_WAIT + ATTEMPT_TIMEOUT).jobs.first
    return unless job

    renewal = Thread.new { renew(job) }
    failure = await(job, timeout, stuck) { handler.call(job, -> { !renewal.alive? }) }
    if failure
      call(:release, V1::ReleaseRequest.new(leases: [job.lease], mode: :RELEASE_MODE_FAIL,
                                            failure: failure, request_id: SecureRandom.uuid))
    elsif renewal.alive? # Otherwise, the handler may have returned early.
      call(:delete, V1::DeleteRequest.new(leases: [job.lease]))
    end
  rescue *TEMPORARY => e
    warn "holdfast: #{e.message}"
  ensure
    renewal&.kill
  end

  # Returns nil if the block succeeds in time, or else a failure. Abandons a block that times out.
  def await(job, timeout, stuck)
    failure = report('ThreadExit', 'the handler did not return')
    thread = Thread.new do
      finish(yield)
      failure = nil
    rescue Exception => e # also SystemExit, SystemStackError, NoMemoryError and ScriptError
      failure = report(e.class.name, with_causes(e), e.backtrace&.join("\n"))
    end
    return failure if ended?(thread, timeout)

    warn "holdfast: job #{job.id} timed out after #{timeout} s"
    stuck.add(thread)
    report('Timeout', "the job ran longer than #{timeout} s")
  end

  def ended?(thread, timeout)
    thread.join(timeout)
  rescue StandardError # The exception could not describe itself.
    true
  end

  # A handler may return its work unfinished: as a thread, a future or a generator.
  def finish(result)
    case result
    when Thread then result.join
    when Enumerator, Fiber then raise TypeError, "the handler must run its #{result.class}, not return it"
    when Kernel then result.value! if result.respond_to?(:value!)
    end
  end

  def with_causes(error)
    causes = Enumerator.produce(error.cause, &:cause).lazy.take_while(&:itself).first(CAUSES_MAX)
    [error.message, *causes.map { |cause| "caused by #{cause.class}: #{cause.message}" }]
      .map { |text| text.to_s.b }.join("\n")
  end

  def report(type, message, stack = nil)
    { type: type, message: message, stack: stack, worker: worker_name }.transform_values do |text|
      text.to_s.byteslice(0, REPORT_BYTES_MAX).force_encoding('UTF-8').scrub
    end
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
      attempt(node, method, request, timeout)
    rescue *TEMPORARY
      raise if now - start > RETRY_FOR

      @current = (node + 1) % @endpoints.size if @current == node
      sleep RETRY_PAUSE
      retry
    end
  end

  # Holdfast's rejections have details. One without them is temporary, and its outcome is unknown.
  def attempt(node, method, request, timeout)
    nodes[node].public_send(method, request, deadline: Time.now + timeout, metadata: @metadata)
  rescue *REJECTIONS => e
    raise if e.metadata.key?('grpc-status-details-bin')

    raise GRPC::Unknown, "#{@endpoints[node]} responded, but not as Holdfast (#{e.code}: #{e.details[0, 100].inspect})"
  end

  def now
    Process.clock_gettime(Process::CLOCK_MONOTONIC)
  end
end
