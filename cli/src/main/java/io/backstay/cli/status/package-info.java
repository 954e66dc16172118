/** Commands that report the group's health. */
package io.backstay.cli.status;
