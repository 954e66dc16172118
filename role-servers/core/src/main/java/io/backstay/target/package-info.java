/** Writes a restored image to a user-chosen path on an archive or storage host (rule K6). */
package io.backstay.target;
