/** Queries all servers and combines their responses for status, check and doctor. */
package io.backstay.client.status;
