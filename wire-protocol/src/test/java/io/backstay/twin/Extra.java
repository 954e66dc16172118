package io.backstay.twin;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * A test or test class that is too slow for the fixed set. It runs with {@code ./backstay test
 * --all}, and in the share determined by its name. An annotated class stays together in one share,
 * whereas an annotated method must work without the other methods of its class.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Slow
public @interface Extra {}
