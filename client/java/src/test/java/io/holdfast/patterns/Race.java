package io.holdfast.patterns;

import io.holdfast.Handle;
import io.holdfast.Job;
import io.holdfast.ResultHandler;

/** Asks two carriers, and accepts the first offer. The return cancels the other request. */
record Race(Services services) implements ResultHandler<String> {
  @Override
  public Object handle(Job<String> job) throws Exception {
    Handle<String> sea = job.call("carriers", "sea", String.class);
    Handle<String> air = job.call("carriers", "air", String.class);
    Object offer = job.first("offer", sea, air).result();
    job.step("accept", () -> services.perform("accept " + offer));
    return offer;
  }
}
