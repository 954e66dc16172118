/** Writes a restored image to a user-chosen path on an archive or storage host. */
package io.backstay.target;
