/** Administrator commands that run just before and after a backup's cut. */
package io.backstay.hook;
