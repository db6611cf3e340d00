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
import java.util.regex.Pattern;
import org.springframework.util.ClassUtils;

/** A proxy for a connection or a statement, which reports whether its SQL writes. */
final class SqlWatch implements InvocationHandler {
  // The Python library has the same rules.
  private static final Pattern TEXT = Pattern.compile("(?s)'[^']*'|/\\*.*?\\*/|--[^\\n]*");
  private static final Pattern WRITE = Pattern.compile(
      "(?i)\\s*(INSERT|UPDATE|DELETE|MERGE|REPLACE|CREATE|ALTER|DROP|TRUNCATE)\\b");
  private static final Pattern READ =
      Pattern.compile("(?i)[\\s(]*(SELECT|WITH|SHOW|SAVEPOINT|RELEASE|ROLLBACK TO)\\b");
  // A second statement, a write inside a query, or a function that is not known to be pure.
  private static final Pattern DOUBT = Pattern.compile(
      "(?i);\\s*\\S|\\b(INTO|DELETE|(?<!FOR )(?<!KEY )UPDATE)\\b|\\b(?!(SELECT|FROM|JOIN|ON|USING"
      + "|WHERE|AND|OR|NOT|IN|ANY|ALL|EXISTS|AS|BY|HAVING|UNION|WHEN|THEN|ELSE|OVER|FILTER|CAST"
      + "|COALESCE|COUNT|SUM|MIN|MAX|AVG|LOWER|UPPER|NOW)\\b)\\w+[\"`]?\\s*\\(");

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
    String code = TEXT.matcher(sql).replaceAll(" ");
    if (WRITE.matcher(code).lookingAt()) {
      return Writes.SEEN;
    }
    boolean reads = READ.matcher(code).lookingAt() && !DOUBT.matcher(code).find();
    return reads ? Writes.NONE : Writes.UNKNOWN;
  }
}
