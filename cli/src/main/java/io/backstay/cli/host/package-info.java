/** The commands that add, change and remove hosts. */
package io.backstay.cli.host;
