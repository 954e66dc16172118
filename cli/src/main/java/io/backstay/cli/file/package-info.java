/** Commands that read individual files from a restore point. */
package io.backstay.cli.file;
