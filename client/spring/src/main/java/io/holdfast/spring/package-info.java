/**
 * Holdfast for Spring Boot 3 and 4. Start with {@link io.holdfast.spring.HoldfastListener},
 * {@link io.holdfast.spring.HoldfastTemplate} and {@link io.holdfast.spring.HoldfastTest}.
 */
package io.holdfast.spring;
