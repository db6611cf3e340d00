package io.holdfast;

import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobKey;
import io.holdfast.v1.SendMessageRequest;

/**
 * A message for {@link Client#send}. It stays with its job until {@link Job#receive} asks for it. A
 * job has room for 1,000 unread ones. Immutable: each method returns a copy.
 */
public final class JobMessage {
  /**
   * The job that has got a message.
   *
   * @param jobId its id
   * @param enqueued whether this call has added it
   */
  public record Sent(long jobId, boolean enqueued) {}

  private final SendMessageRequest request;
  private final Object data;
  private final NewJob job; // Null without orEnqueue.

  private JobMessage(SendMessageRequest.Builder request, Object data, NewJob job) {
    this.request = request.build();
    this.data = data;
    this.job = job;
  }

  /** The name has 1 to 200 bytes. The data may be null, and has at most 256 KiB. */
  public static JobMessage of(String name, Object data) {
    var request = SendMessageRequest.newBuilder().setName(Checks.nonEmpty(name, "name"));
    return new JobMessage(request, data, null);
  }

  /** Addresses the job with this id. */
  public JobMessage to(long jobId) {
    return new JobMessage(request.toBuilder().clearKey().setJobId(jobId), data, job);
  }

  /** Addresses the job that has this dedup key. */
  public JobMessage to(String queue, String dedupKey) {
    JobKey key = JobKeys.of(queue, dedupKey);
    return new JobMessage(request.toBuilder().clearJobId().setKey(key), data, job);
  }

  /** The job receives only the first message with this id, such as that of a webhook's event. */
  public JobMessage id(String id) {
    return new JobMessage(request.toBuilder().setMessageId(Checks.nonEmpty(id, "id")), data, job);
  }

  /**
   * If no job has the dedup key, adds one that gets the message, and keeps the key until it is
   * done. Its data can be a {@link NewJob}. That also happens if the key's job is done without
   * receiving the message.
   */
  public JobMessage orEnqueue(Object jobData) {
    return new JobMessage(request.toBuilder(), data, NewJob.of(jobData));
  }

  Sent sendWith(Client client) {
    SendMessageRequest.Builder whole = request.toBuilder();
    if (data != null) {
      whole.setData(client.payloads.encodeOrThrow(data));
    }
    if (job != null) {
      whole.setOrEnqueue(client.payloads.spec(job));
    }
    if (request.getMessageId().isEmpty()) {
      Invocation.noteSend(request.getName());
    }
    var response = client.call(HoldfastGrpc.getSendMessageMethod(), whole.build());
    return new Sent(response.getJobId(), response.getEnqueued());
  }
}
