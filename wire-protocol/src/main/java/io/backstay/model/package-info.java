/** Values that hosts exchange: names, records, errors, operations and their reports. No I/O. */
package io.backstay.model;
