package io.backstay.host.failure;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.PoolMounts;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * Simulates a failed disk for the directory of a server. During the failure, every method that
 * declares IOException throws it, both on the directory and on files opened in it.
 */
public final class FailingDisk {
  private static final List<Class<?>> WRAPPED =
      List.of(Directory.class, BlockDevice.class, AppendFile.class);

  private final Path directory;
  private final BooleanSupplier fails;

  /**
   * @param directory only files under this directory fail
   */
  public FailingDisk(Path directory, BooleanSupplier fails) {
    this.directory = directory;
    this.fails = fails;
  }

  private interface Invocation {
    Object invoke(Method method, Object[] arguments) throws Throwable;
  }

  public Directory wrap(Directory real) {
    return (Directory)
        proxy(Directory.class, (method, arguments) -> invokeOrFail(real, method, arguments));
  }

  public DeviceProvider wrap(DeviceProvider real) {
    return (DeviceProvider)
        proxy(
            DeviceProvider.class,
            (method, arguments) ->
                isOnDisk(arguments)
                    ? invokeOrFail(real, method, arguments)
                    : invoke(real, method, arguments));
  }

  /** The disks of a pool. Each one fails while its mount point matches the predicate. */
  static PoolMounts wrap(PoolMounts real, Predicate<String> fails) {
    return (PoolMounts)
        proxy(
            PoolMounts.class,
            (method, arguments) ->
                arguments != null && arguments[0] instanceof String path
                    ? new FailingDisk(Path.of(path), () -> fails.test(path))
                        .invokeOrFail(real, method, arguments)
                    : invoke(real, method, arguments));
  }

  /** For {@link DeviceProvider}, the first argument is the path. */
  private boolean isOnDisk(Object... arguments) {
    return arguments != null
        && arguments[0] instanceof String path
        && Path.of(path).startsWith(directory);
  }

  private Object invokeOrFail(Object real, Method method, Object... arguments) throws Throwable {
    boolean mayFail = List.of(method.getExceptionTypes()).contains(IOException.class);
    // Never fail close(), so that file descriptors are always released.
    if (mayFail && !method.getName().equals("close") && fails.getAsBoolean())
      throw new IOException(
          "%s: Input/output error (%s; simulated)"
              .formatted(
                  real instanceof DeviceProvider || real instanceof PoolMounts
                      ? arguments[0]
                      : real,
                  method.getName()));
    Object result = invoke(real, method, arguments);
    if (method.getName().equals("unwrap")) return result;
    if (result instanceof Optional<?> some && some.orElse(null) instanceof Directory found)
      return Optional.of(wrap(found));
    Class<?> type = method.getReturnType();
    return WRAPPED.contains(type)
        ? proxy(type, (value, given) -> invokeOrFail(result, value, given))
        : result;
  }

  private static Object invoke(Object real, Method method, Object... arguments) throws Throwable {
    try {
      return method.invoke(real, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  private static Object proxy(Class<?> type, Invocation invocation) {
    return Proxy.newProxyInstance(
        type.getClassLoader(),
        new Class<?>[] {type},
        (_, method, arguments) -> invocation.invoke(method, arguments));
  }
}
