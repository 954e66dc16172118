/** Verifies the data of points, and replaces damaged data with data from another archive. */
package io.backstay.archive.repair;
