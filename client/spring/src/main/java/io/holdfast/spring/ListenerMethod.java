package io.holdfast.spring;

import com.fasterxml.jackson.core.type.TypeReference;
import io.holdfast.Job;
import io.holdfast.WorkerBuilder;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** One checked method with {@link HoldfastListener}. */
final class ListenerMethod {
  private static final String QUEUE = "(?!-)[A-Za-z0-9+/;.$_()-]{1,200}";

  private final Object bean;
  private final Method method;
  private final String queue;
  private final Integer concurrency; // Null unless the annotation sets it, as is the timeout.
  private final Duration timeout;
  private final List<Function<Job<?>, Object>> arguments = new ArrayList<>();
  private Class<?> jobClass;
  private Type dataType;

  private ListenerMethod(Object bean, Class<?> type, Method declared, UnaryOperator<String> text) {
    var annotation = AnnotatedElementUtils.findMergedAnnotation(declared, HoldfastListener.class);
    checkCallable(bean, type, declared);
    this.bean = bean;
    method = AopUtils.selectInvocableMethod(declared, bean.getClass());
    ReflectionUtils.makeAccessible(method);
    queue = text.apply(annotation.value());
    Assert.isTrue(queue.matches(QUEUE), "the queue \"" + queue
        + "\" must have 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), and not begin with -");
    String slots = text.apply(annotation.concurrency());
    Assert.isTrue(slots.matches("|[1-9][0-9]{0,8}"),
        "the concurrency must be a number from 1, not \"" + slots + "\"");
    concurrency = slots.isEmpty() ? null : Integer.valueOf(slots);
    String limit = text.apply(annotation.timeout());
    timeout = limit.isEmpty() ? null : DurationStyle.detectAndParse(limit, ChronoUnit.SECONDS);
    Assert.isTrue(timeout == null || !timeout.isNegative(), "the timeout must not be negative");
    for (Type parameter : declared.getGenericParameterTypes()) {
      addArgument(GenericTypeResolver.resolveType(parameter, type));
    }
  }

  /** Finds the methods of all beans, and creates the lazy beans among them. */
  static List<ListenerMethod> findAll(
      ConfigurableListableBeanFactory beans, UnaryOperator<String> placeholders) {
    var found = new ArrayList<ListenerMethod>();
    Map<String, String> owners = new LinkedHashMap<>();
    for (String name : beans.getBeanNamesForType(Object.class)) {
      Class<?> target = AutoProxyUtils.determineTargetClass(beans, name);
      if (target == null || ScopedProxyUtils.isScopedTarget(name)) {
        continue;
      }
      Class<?> type = ClassUtils.getUserClass(target);
      for (Method method : annotatedMethods(type)) {
        String owner = type.getName() + "." + method.getName() + " of the bean " + name;
        Object bean = beans.getBean(name);
        try {
          var listener =
              new ListenerMethod(bean, type, method, text -> placeholders.apply(text).strip());
          String other = owners.putIfAbsent(listener.queue, owner);
          Assert.isNull(other, listener.queue + " already has the listener " + other);
          found.add(listener);
        } catch (IllegalArgumentException | IllegalStateException error) {
          throw new IllegalStateException(
              "invalid @HoldfastListener on " + owner + ": " + error.getMessage(), error);
        }
      }
    }
    return found;
  }

  void addTo(WorkerBuilder builder) {
    Class<?> type = jobClass != null && jobClass != Object.class ? jobClass
        : dataType instanceof Class<?> plain ? plain : Object.class;
    builder.handleWithResult(queue, type, this::call);
    if (concurrency != null) {
      builder.concurrency(queue, concurrency);
    }
    if (timeout != null) {
      builder.timeout(queue, timeout);
    }
  }

  private static Iterable<Method> annotatedMethods(Class<?> type) {
    try {
      return MethodIntrospector.selectMethods(type, (ReflectionUtils.MethodFilter) method ->
          AnnotatedElementUtils.hasAnnotation(method, HoldfastListener.class));
    } catch (IllegalStateException | LinkageError unreadable) {
      return List.of(); // A library's bean may mention classes of a dependency that is absent.
    }
  }

  private static void checkCallable(Object bean, Class<?> type, Method method) {
    int modifiers = method.getModifiers();
    Assert.isTrue(!Modifier.isPrivate(modifiers) && !Modifier.isStatic(modifiers)
        && !(Modifier.isFinal(modifiers) && AopUtils.isCglibProxy(bean)),
        "the method must not be private, static or final, or it would bypass the bean's proxy");
    Assert.isTrue(Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers)
        || !AopUtils.isCglibProxy(bean)
        || method.getDeclaringClass().getPackageName().equals(type.getPackageName()),
        "a method from another package must be public or protected, or it would bypass the proxy");
    boolean async = AnnotatedElementUtils.hasAnnotation(method, Async.class)
        || AnnotatedElementUtils.hasAnnotation(type, Async.class);
    Assert.isTrue(!async || method.getReturnType() != void.class, "with @Async, the job would be "
        + "done before the method has run; remove @Async, or return a CompletableFuture");
    Class<?> result = GenericTypeResolver.resolveReturnType(method, type);
    Assert.isTrue(WorkerBuilder.acceptsResult(result), "the worker does not run a returned "
        + result.getSimpleName() + "; wait for it in the method, or return a CompletableFuture, "
        + "as from Mono.toFuture()");
  }

  private void addArgument(Type parameter) {
    ResolvableType type = ResolvableType.forType(parameter);
    if (type.toClass() == Job.class) {
      Assert.isNull(jobClass, "the method can take only one Job");
      ResolvableType data = type.getGeneric(0);
      jobClass = data.toClass();
      Assert.isTrue(jobClass.getTypeParameters().length == 0, "a Job cannot decode the generic "
          + "type " + data + "; declare the parameters (" + data + " data, Job<?> job)");
      arguments.add(job -> job);
      return;
    }
    Assert.isNull(dataType, "the method can take the job's data and the Job, and nothing else; "
        + "put several values into one record");
    Assert.isTrue(!(parameter instanceof TypeVariable), "the type " + parameter + " is unknown");
    Assert.isTrue(type.asCollection().getGeneric(0).toClass() != Job.class,
        "a listener takes one job; for many jobs in one call, use WorkerBuilder.onJobs");
    dataType = parameter;
    var reference = new TypeReference<Object>() {
      @Override
      public Type getType() {
        return parameter;
      }
    };
    arguments.add(job -> job.dataAs(reference));
  }

  private Object call(Job<?> job) throws Exception {
    try {
      return method.invoke(bean, arguments.stream().map(argument -> argument.apply(job)).toArray());
    } catch (InvocationTargetException thrown) {
      ReflectionUtils.rethrowException(thrown.getCause());
      throw thrown;
    }
  }
}
