/** Small files that survive crashes and corruption: each has a checksum and a copy. */
package io.backstay.metadata;
