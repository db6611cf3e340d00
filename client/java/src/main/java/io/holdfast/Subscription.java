package io.holdfast;

import holdfast.push.v1.AttributeMatch;
import holdfast.push.v1.Subscriber;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Who gets a topic's jobs, and which of them; see {@link Client#subscribe}. Each method returns a
 * copy.
 *
 * <p>A job must match on every attribute that the filter names, of which there can be 8. For one
 * attribute, any of its up to 64 values and prefixes will do. Comparisons are case-sensitive, and
 * no character has a special meaning.
 */
public final class Subscription {
  final Subscriber subscriber;

  private Subscription(Subscriber.Builder subscriber) {
    this.subscriber = subscriber.build();
  }

  /** Copies the jobs to another queue. */
  public static Subscription queue(String queue) {
    return new Subscription(Subscriber.newBuilder().setQueue(Checks.nonEmpty(queue, "queue")));
  }

  /** Posts the jobs to an http or https URL. */
  public static Subscription url(String url) {
    return new Subscription(Subscriber.newBuilder().setUrl(Checks.nonEmpty(url, "url")));
  }

  /** Sets the name. The default is the queue, or the URL without its credentials and query. */
  public Subscription name(String name) {
    return new Subscription(subscriber.toBuilder().setName(Checks.nonEmpty(name, "name")));
  }

  /** Adds a header to each request. Only for a URL. */
  public Subscription header(String name, String value) {
    return new Subscription(subscriber.toBuilder().putHeaders(
        Checks.nonEmpty(name, "the name of a header"), Checks.text(value, "the header " + name)));
  }

  /** Accepts the jobs whose attribute has one of these values. */
  public Subscription match(String attribute, String... values) {
    return accept(attribute, values, AttributeMatch.Builder::addAllValues);
  }

  /** Accepts the jobs whose attribute begins with one of these prefixes. */
  public Subscription matchPrefix(String attribute, String... prefixes) {
    return accept(attribute, prefixes, AttributeMatch.Builder::addAllPrefixes);
  }

  private Subscription accept(
      String attribute, String[] texts, BiConsumer<AttributeMatch.Builder, List<String>> add) {
    String what = "the match for " + Checks.nonEmpty(attribute, "attribute");
    Checks.that(Checks.present(texts, what).length > 0, what + " needs at least one value");
    for (String text : texts) {
      Checks.text(text, what);
    }
    Subscriber.Builder copy = subscriber.toBuilder();
    AttributeMatch.Builder condition = copy.getMatchBuilderList().stream()
        .filter(one -> one.getAttribute().equals(attribute))
        .findFirst()
        .orElseGet(() -> copy.addMatchBuilder().setAttribute(attribute));
    add.accept(condition, List.of(texts));
    return new Subscription(copy);
  }
}
