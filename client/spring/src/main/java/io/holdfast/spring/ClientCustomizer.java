package io.holdfast.spring;

import io.holdfast.ClientBuilder;

/** A bean that changes the client after the settings have been applied. */
@FunctionalInterface
public interface ClientCustomizer {
  /** Sets what the settings do not cover, such as a source of tokens. */
  void customize(ClientBuilder builder);
}
