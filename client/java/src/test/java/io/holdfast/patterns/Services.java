package io.holdfast.patterns;

/** Stands for the outside services of these examples, such as a bank or a mail server. */
interface Services {
  /** A service has rejected the action. */
  final class Declined extends Exception {
    private static final long serialVersionUID = 1;
  }

  String perform(String action) throws Declined;
}
