/** Values that hosts exchange: names, records, refusals, operations and their reports. No I/O. */
package io.backstay.model;
