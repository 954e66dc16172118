package io.backstay.twin;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * A test that takes its cases or seeds from {@link Sample}. It runs in every share, each time with
 * different cases. It also runs in the fixed set, unless it is {@link Extra}.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
public @interface Sampled {}
