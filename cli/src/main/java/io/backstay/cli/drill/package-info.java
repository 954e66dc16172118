/** Failure drills, run in a small separate group (rule P17). */
package io.backstay.cli.drill;
