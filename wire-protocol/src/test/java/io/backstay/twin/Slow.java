package io.backstay.twin;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A test or test class that takes more than some seconds. {@code ./backstay test --quick} skips it,
 * {@code --long} never does.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Tag("slow")
@ExtendWith(DailySample.class)
public @interface Slow {
  int EACH_DAY = -1;

  /** From 0 to 6: the test runs on one day of the week, to limit the total time. */
  int turn() default EACH_DAY;
}
