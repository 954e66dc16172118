/** Commands that start and stop a group, and manage access to it. */
package io.backstay.cli.group;
