# frozen_string_literal: true

# Handles jobs until SIGTERM: worker.rb QUEUE...

require 'set'
require 'nodes'

# Put your work here. It may block, and an exception fails the job.
def handle(job)
  print "started #{job.id}\n"
  sleep Integer(job.body)
  print "finished #{job.id}\n"
end

# Reads Reserve on one thread, and has another thread for each slot.
class Worker
  def initialize(queues, slots)
    @request = V1::ReserveRequest.new(queues: queues, slots: slots)
    @jobs = Queue.new
    @held = Set.new # Each lease, until its Delete or Fail has returned.
    @stop = false
  end

  def run
    trap('TERM') { @stop = true }
    slots = Array.new([@request.slots, 1].max) { Thread.new { run_slot } }
    # Ruby runs no trap while the main thread waits in gRPC.
    reader = Thread.new { work }
    reader.report_on_exception = false # join raises it.
    until reader.join(0.1)
      # A call without a name cannot be taken over, so it stays open for its jobs.
      @cancellable&.cancel if @stop && (named? || @held.empty?)
    end
  ensure
    @jobs.close
    slots&.each(&:join)
  end

  private

  def named? = !@request.previous_call.empty?

  # Each call takes over from the one before. The last one gets no jobs, and waits for the held ones.
  def work
    until @stop && !named?
      @request.stopping = @stop
      @request.leases.replace(@held.to_a)
      error = read
      raise error if Nodes.final?(error)
      break if @request.stopping && (error.nil? || @held.empty?)

      Nodes.pause_after(error || GRPC::Unavailable.new('the call ended')) if @request.stopping == @stop
    end
  end

  # Reads one call to its end, and returns its error.
  def read
    call = Nodes.queue.reserve(@request, metadata: Nodes::METADATA, return_op: true)
    call.execute.each do |response|
      @request.previous_call = response.call
      response.jobs.each do |job|
        @held << job.lease
        @jobs << job
      end
      @cancellable = call unless @request.stopping # A cancel before the first response would lose the call's name.
    end
    nil
  rescue GRPC::BadStatus, GRPC::Core::CallError => e
    e
  end

  def run_slot
    while (job = @jobs.pop)
      settle(*attempt(job))
      @held.delete(job.lease)
    end
  end

  # Handles a job, and returns the method and the request that settle it.
  def attempt(job)
    handle(job)
    [:delete, V1::DeleteRequest.new(lease: job.lease, last: @stop)]
  rescue Exception => e # Not only StandardError, or a LoadError would end the slot's thread.
    text = e.inspect.encode('UTF-8', invalid: :replace, undef: :replace)
    [:fail, V1::FailRequest.new(lease: job.lease, last: @stop, error: text)]
  end

  def settle(method, request)
    Nodes.call(method, request)
  rescue GRPC::BadStatus => e
    warn "#{e.is_a?(GRPC::Aborted) ? 'too late' : 'rejected'}: #{e.details}"
  end
end

$stdout.sync = true
Worker.new(ARGV, Integer(ENV.fetch('QUEUE_SLOTS', 1))).run
