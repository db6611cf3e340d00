package io.holdfast.spring;

import io.holdfast.StepTransaction.Writes;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.ResultSet;
import java.util.Arrays;
import java.util.function.Consumer;
import org.springframework.util.ClassUtils;

/** A proxy for a connection or a statement, which reports whether its SQL writes. */
final class SqlWatch implements InvocationHandler {
  private final Object target;
  private final Consumer<Writes> report;

  private SqlWatch(Object target, Consumer<Writes> report) {
    this.target = target;
    this.report = report;
  }

  static Connection around(Connection connection, Consumer<Writes> report) {
    return (Connection) new SqlWatch(connection, report).proxy();
  }

  @Override
  public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
    String name = method.getName();
    if (name.equals("equals")) {
      return arguments[0] == proxy || target.equals(arguments[0]);
    }
    boolean takesSql =
        name.startsWith("prepare") || name.startsWith("execute") || name.equals("addBatch");
    if (takesSql && arguments != null && arguments[0] instanceof String sql) {
      report.accept(classify(sql));
    }
    if (allowsUnseenWrites(method, arguments)) {
      report.accept(Writes.UNKNOWN);
    }
    try {
      Object result = method.invoke(target, arguments);
      return name.equals("createStatement") ? new SqlWatch(result, report).proxy() : result;
    } catch (InvocationTargetException thrown) {
      throw thrown.getCause();
    }
  }

  private Object proxy() {
    return Proxy.newProxyInstance(
        target.getClass().getClassLoader(), ClassUtils.getAllInterfaces(target), this);
  }

  private static boolean allowsUnseenWrites(Method method, Object[] arguments) {
    return method.getName().equals("unwrap")
        || !method.getDeclaringClass().getName().startsWith("java.")
        || arguments != null && Arrays.asList(arguments).contains(ResultSet.CONCUR_UPDATABLE);
  }

  private static Writes classify(String sql) {
    String code = SqlPatterns.TEXT.matcher(sql).replaceAll(" ");
    if (SqlPatterns.WRITE.matcher(code).lookingAt()) {
      return Writes.SEEN;
    }
    boolean reads =
        SqlPatterns.READ.matcher(code).lookingAt() && !SqlPatterns.DOUBT.matcher(code).find();
    return reads ? Writes.NONE : Writes.UNKNOWN;
  }
}
