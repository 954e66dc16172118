/**
 * Derives problems and their remedies from evidence. {@code status}, {@code check}, {@code doctor},
 * notifications and recoveries all use this diagnosis. Contains only pure functions.
 */
package io.backstay.diagnosis;
