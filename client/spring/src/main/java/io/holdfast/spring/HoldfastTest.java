package io.holdfast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.TestExecutionListeners;

/**
 * A {@code @SpringBootTest} whose application uses a temporary node, and needs no relay. Listeners
 * run only when the test calls {@link HoldfastTester#drain()}. The jobs are deleted after each
 * test. Add your own {@code @SpringBootTest} beside it to set that annotation's attributes.
 *
 * <p>It starts the program that HOLDFAST_BIN names, or else holdfast from the PATH.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@SpringBootTest
@Import(TestNodeConfiguration.class)
@TestExecutionListeners(listeners = TestCleanup.class,
    mergeMode = TestExecutionListeners.MergeMode.MERGE_WITH_DEFAULTS)
public @interface HoldfastTest {}
