/** Commands that convert, merge and apply wlog and wdiff files of any size in bounded memory. */
package io.backstay.cli.convert;
