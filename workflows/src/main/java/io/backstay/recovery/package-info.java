/**
 * Decides how to recover a volume: derives each copy's condition from the facts, then chooses one
 * remedy (rules P5 to P7). Contains only pure functions.
 */
package io.backstay.recovery;
