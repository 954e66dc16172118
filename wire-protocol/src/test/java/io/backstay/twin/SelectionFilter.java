package io.backstay.twin;

import static org.junit.platform.commons.support.AnnotationSupport.isAnnotated;

import java.lang.reflect.Method;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;

/**
 * Removes the tests that are not in the {@link Selection}. JUnit finds it as a service. Unlike a
 * disabled test, a removed one does not count as skipped, and a class without tests starts no
 * servers.
 */
public final class SelectionFilter implements PostDiscoveryFilter {
  @Override
  public FilterResult apply(TestDescriptor descriptor) {
    return FilterResult.includedIf(
        !(descriptor.getSource().orElse(null) instanceof MethodSource test)
            || includes(Selection.current(), test.getJavaClass(), test.getJavaMethod()));
  }

  static boolean includes(Selection selection, Class<?> type, Method test) {
    boolean isClassExtra = isAnnotated(type, Extra.class);
    boolean isExtra = isClassExtra || isAnnotated(test, Extra.class);
    String name = type.getSimpleName() + (isClassExtra ? "" : "#" + test.getName());
    return switch (selection) {
      case Selection.Named _, Selection.All _ -> true;
      case Selection.Fixed _ -> !isExtra;
      case Selection.Share share ->
          isAnnotated(test, Sampled.class) || isExtra && share.has(name.hashCode());
    };
  }
}
