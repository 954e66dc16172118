/** Restore points and exports. */
package io.backstay.client.point;
