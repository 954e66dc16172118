/** Commands that add, change and delete volumes. */
package io.backstay.cli.volume;
