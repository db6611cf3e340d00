package shop.base;

import io.holdfast.spring.HoldfastListener;

/** No subclass in another package can override its listener, and so no proxy can. */
public class Mailer {
  @HoldfastListener("mail")
  void send() {}
}
