/** Shell completion, manual pages, and the file with default options. */
package io.backstay.cli.manual;
