package io.holdfast.patterns;

import io.holdfast.Job;
import io.holdfast.ResultHandler;
import java.time.Duration;

/** An order reports its state before each wait. A web page reads that with Client.getJob. */
record StatusPage() implements ResultHandler<String> {
  @Override
  public Object handle(Job<String> job) throws Exception {
    job.progress("unpaid");
    job.receive("paid", Void.class).result();
    job.progress("packing");
    job.receive("packed", Void.class).result();
    job.progress("shipped");
    job.sleep(Duration.ofDays(7));
    return "closed";
  }
}
