package io.holdfast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes a bean's method the handler of a queue. Its parameters are the job's data, the
 * {@link io.holdfast.Job}, both or neither. It is called through the bean's proxy, so
 * {@code @Transactional} applies, and the job ends after the commit.
 *
 * <p>The job is done when the method returns, and is retried if it throws. The method may return a
 * result, a future or a {@link io.holdfast.Verdict}. A returned verdict lets its transaction
 * commit, and a thrown one rolls it back.
 *
 * <p>All attributes can contain placeholders such as <code>${mail.queue}</code>.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface HoldfastListener {
  /** The name of the queue. */
  String value();

  /**
   * Gives the queue this many slots for itself. By default, it shares those of
   * holdfast.worker.concurrency with the other queues.
   */
  String concurrency() default "";

  /**
   * How long the method may run, such as "30s" or "5m". A plain number is in seconds, and zero
   * means no limit. The default is holdfast.worker.timeout.
   */
  String timeout() default "";
}
