/** Commands for runs and schedules. They also show results of runs started by other commands. */
package io.backstay.cli.run;
