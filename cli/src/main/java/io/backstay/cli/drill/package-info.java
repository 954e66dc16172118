/** Failure drills, run in a small separate group. */
package io.backstay.cli.drill;
